package postgresstore

import (
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

// The driver takes what it does not know for a setting of the server. These are
// libpq's own.
var (
	// withoutEffect change nothing here: there is no encryption by GSSAPI and no
	// compression, each call has its own timeout, and only one host can write.
	withoutEffect = []string{"gssdelegation", "gssencmode", "gsslib", "load_balance_hosts", "sslcompression", "tcp_user_timeout"}

	// notTaken would promise something that does not happen.
	notTaken = map[string]string{
		"hostaddr":            "write the address in place of the host's name",
		"requirepeer":         "sslMode=verify-full proves who the server is",
		"sslcrl":              "revoked certificates are not looked for",
		"sslcrldir":           "revoked certificates are not looked for",
		"sslkeylogfile":       "",
		"replication":         "",
		"scram_client_key":    "give the password",
		"scram_server_key":    "give the password",
		"oauth_issuer":        "give a password or a client's certificate",
		"oauth_client_id":     "give a password or a client's certificate",
		"oauth_client_secret": "give a password or a client's certificate",
		"oauth_scope":         "give a password or a client's certificate",
	}

	keepAlives = []string{"keepalives", "keepalives_idle", "keepalives_interval", "keepalives_count"}

	tlsVersions = map[string]uint16{"TLSv1": tls.VersionTLS10, "TLSv1.1": tls.VersionTLS11, "TLSv1.2": tls.VersionTLS12, "TLSv1.3": tls.VersionTLS13}
)

// takeParameters carries out libpq's parameters that the driver does not know, and
// takes them out of what is sent to the server. The error is a rule for the url.
func takeParameters(cfg *pgx.ConnConfig) error {
	given := cfg.RuntimeParams
	if slices.Contains([]string{"false", "off", "no", "0"}, strings.ToLower(given["replication"])) {
		delete(given, "replication") // asks for an ordinary connection
	}
	for name, remedy := range notTaken {
		if _, ok := given[name]; ok {
			return fmt.Errorf("without libpq's parameter %s, which this plugin does not know: leave it out%s", name, strings.TrimSuffix("; "+remedy, "; "))
		}
	}
	if given["gssencmode"] == "require" {
		return fmt.Errorf("without gssencmode=require: this plugin knows no encryption by GSSAPI; use sslMode")
	}
	if slices.ContainsFunc(keepAlives, func(name string) bool { _, ok := given[name]; return ok }) {
		keep, err := keepAlive(given)
		if err != nil {
			return err
		}
		dialer := net.Dialer{KeepAliveConfig: keep, KeepAlive: -1} // the second counts if the first is off
		cfg.DialFunc = dialer.DialContext
	}
	if err := limitTLS(cfg); err != nil {
		return err
	}
	if name, ok := given["fallback_application_name"]; ok && given["application_name"] == "" {
		given["application_name"] = name
	}
	for _, name := range slices.Concat(withoutEffect, keepAlives, []string{"ssl_min_protocol_version", "ssl_max_protocol_version", "fallback_application_name"}) {
		delete(given, name)
	}
	return nil
}

// keepAlive reads libpq's parameters. What they leave out is the system's choice.
func keepAlive(given map[string]string) (net.KeepAliveConfig, error) {
	var n [4]int
	for i, name := range keepAlives {
		value, ok := given[name]
		if !ok {
			n[i] = -1
			continue
		}
		var err error
		if n[i], err = strconv.Atoi(value); err != nil || n[i] < 0 {
			return net.KeepAliveConfig{}, fmt.Errorf("with a whole number from 0 for %s", name)
		}
		if n[i] == 0 && i > 0 {
			n[i] = -1
		}
	}
	seconds := func(n int) time.Duration { return time.Duration(n) * time.Second }
	return net.KeepAliveConfig{Enable: n[0] != 0, Idle: seconds(n[1]), Interval: seconds(n[2]), Count: n[3]}, nil
}

func limitTLS(cfg *pgx.ConnConfig) error {
	configs := []*tls.Config{cfg.TLSConfig}
	for _, f := range cfg.Fallbacks {
		configs = append(configs, f.TLSConfig)
	}
	for name, set := range map[string]func(*tls.Config, uint16){
		"ssl_min_protocol_version": func(c *tls.Config, v uint16) { c.MinVersion = v },
		"ssl_max_protocol_version": func(c *tls.Config, v uint16) { c.MaxVersion = v },
	} {
		value, ok := cfg.RuntimeParams[name]
		if !ok || value == "" {
			continue
		}
		version, known := tlsVersions[value]
		if !known {
			return fmt.Errorf("with TLSv1, TLSv1.1, TLSv1.2 or TLSv1.3 for %s", name)
		}
		for _, c := range configs {
			if c != nil {
				set(c, version)
			}
		}
	}
	return nil
}
