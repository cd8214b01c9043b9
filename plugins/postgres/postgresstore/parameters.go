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

// The driver sends parameters that it does not know to the server as settings. These libpq
// parameters must therefore be handled here.
var (
	// ignoredParameters have no effect, because the plugin uses neither GSSAPI encryption nor
	// compression, each call has its own timeout, and only one host accepts writes.
	ignoredParameters = []string{"gssdelegation", "gssencmode", "gsslib", "load_balance_hosts", "sslcompression", "tcp_user_timeout"}

	// rejectedParameters request behaviour that the plugin does not provide. The values are
	// remedies.
	rejectedParameters = map[string]string{
		"hostaddr":            "write the address in place of the host's name",
		"requirepeer":         "sslMode=verify-full authenticates the server",
		"sslcrl":              "certificate revocation is not checked",
		"sslcrldir":           "certificate revocation is not checked",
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

	tlsVersions = map[string]uint16{
		"TLSv1":   tls.VersionTLS10,
		"TLSv1.1": tls.VersionTLS11,
		"TLSv1.2": tls.VersionTLS12,
		"TLSv1.3": tls.VersionTLS13,
	}
)

// applyParameters applies the libpq parameters that the driver does not know, and removes them from
// the settings for the server. The error text completes the sentence "the url must be".
func applyParameters(cfg *pgx.ConnConfig) error {
	given := cfg.RuntimeParams
	if slices.Contains([]string{"false", "off", "no", "0"}, strings.ToLower(given["replication"])) {
		delete(given, "replication") // these values request an ordinary connection
	}

	for name, remedy := range rejectedParameters {
		if _, ok := given[name]; ok {
			return fmt.Errorf("without libpq's parameter %s, which this plugin does not support: leave it out%s",
				name, strings.TrimSuffix("; "+remedy, "; "))
		}
	}
	if given["gssencmode"] == "require" {
		return fmt.Errorf("without gssencmode=require: this plugin does not support GSSAPI encryption; use sslMode")
	}

	isGiven := func(name string) bool {
		_, ok := given[name]
		return ok
	}
	if slices.ContainsFunc(keepAlives, isGiven) {
		keep, err := keepAlive(given)
		if err != nil {
			return err
		}
		dialer := net.Dialer{KeepAliveConfig: keep, KeepAlive: -1} // KeepAlive applies only if keep is disabled
		cfg.DialFunc = dialer.DialContext
	}

	if err := limitTLS(cfg); err != nil {
		return err
	}
	if name, ok := given["fallback_application_name"]; ok && given["application_name"] == "" {
		given["application_name"] = name
	}

	applied := []string{"ssl_min_protocol_version", "ssl_max_protocol_version", "fallback_application_name"}
	for _, name := range slices.Concat(ignoredParameters, keepAlives, applied) {
		delete(given, name)
	}
	return nil
}

// keepAlive parses libpq's keepalive parameters. Omitted parameters keep the system's defaults.
func keepAlive(given map[string]string) (net.KeepAliveConfig, error) {
	const systemDefault = -1

	values := map[string]int{}
	for _, name := range keepAlives {
		values[name] = systemDefault
		text, ok := given[name]
		if !ok {
			continue
		}

		n, err := strconv.Atoi(text)
		if err != nil || n < 0 {
			return net.KeepAliveConfig{}, fmt.Errorf("with a non-negative integer for %s", name)
		}

		// keepalives=0 turns keepalives off. For the other parameters, 0 selects the default.
		if n > 0 || name == "keepalives" {
			values[name] = n
		}
	}

	return net.KeepAliveConfig{
		Enable:   values["keepalives"] != 0,
		Idle:     time.Duration(values["keepalives_idle"]) * time.Second,
		Interval: time.Duration(values["keepalives_interval"]) * time.Second,
		Count:    values["keepalives_count"],
	}, nil
}

func limitTLS(cfg *pgx.ConnConfig) error {
	var configs []*tls.Config
	for _, f := range allAddresses(&cfg.Config) {
		configs = append(configs, f.TLSConfig)
	}

	setters := map[string]func(*tls.Config, uint16){
		"ssl_min_protocol_version": func(c *tls.Config, v uint16) { c.MinVersion = v },
		"ssl_max_protocol_version": func(c *tls.Config, v uint16) { c.MaxVersion = v },
	}
	for name, set := range setters {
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
