package postgresstore

import (
	"cmp"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/anarchon-go/anarchon/internal/base/platform"
	"github.com/anarchon-go/anarchon/internal/stores/inspection"
)

// A demand is a libpq variable whose value makes psql refuse a server before it sends the password.
// The driver misses a demand if the host withholds the variable, or if the driver does not know it.
//
// A demand applies unless the url, the options or a service file set its parameter, as in libpq.
// Because the variable may be meant for another server, a demand never applies to a Unix socket, and
// a demand that needs TLS does not apply with sslmode=disable.

// applyDemands adds the environment's demands to s, and reports whether it added any. cfg is the
// driver's reading of s.
func (s *settings) applyDemands(cfg *pgconn.Config) bool {
	before := *s
	given := s.explicitParameters()
	addresses := allAddresses(cfg)
	usesNetwork := slices.ContainsFunc(addresses, isNetworkAddress)
	allowsTLS := slices.ContainsFunc(addresses, func(a *pgconn.FallbackConfig) bool { return a.TLSConfig != nil })

	if usesNetwork && !given["require_auth"] {
		s.requireAuth = serviceVariable("PGREQUIREAUTH")
	}
	if allowsTLS && !given["channel_binding"] && serviceVariable("PGCHANNELBINDING") == "require" {
		s.channelBinding = "require"
	}

	needsTLS := requiresTLS(cfg)
	hasMode := given["sslmode"] || os.Getenv("PGSSLMODE") != "" || slices.Contains(inspection.Withheld(), "PGSSLMODE")
	if allowsTLS && !needsTLS && !hasMode && strings.HasPrefix(serviceVariable("PGREQUIRESSL"), "1") {
		s.sslMode = "require"
		needsTLS = true
	}

	// While TLS is optional, a failed handshake only leads to a connection without TLS. The CA
	// "system" is the exception, because it implies verify-full.
	ca := os.Getenv(inspection.WithheldCAEnv)
	verifiesCA := needsTLS || (allowsTLS && ca == "system")
	if verifiesCA && !given["sslrootcert"] {
		s.sslRootCert = ca
	}

	// Lower versions would add nothing to Go's minimum, or weaken it.
	wantsTLS13 := strings.EqualFold(serviceVariable("PGSSLMINPROTOCOLVERSION"), "TLSv1.3")
	if verifiesCA && wantsTLS13 && !given["ssl_min_protocol_version"] {
		s.minTLSVersion = "TLSv1.3"
	}
	return !slices.Equal(s.overrides(), before.overrides())
}

// serviceVariable returns the value that a demand has in the service's environment.
func serviceVariable(name string) string {
	return cmp.Or(os.Getenv(name), os.Getenv(inspection.WithheldPrefix+name))
}

// explicitParameters returns the names of the parameters that outrank the environment: those of
// the url, the options and the service file.
func (s *settings) explicitParameters() map[string]bool {
	connString, _ := s.connString() // parse reports the error
	given := givenParameters(connString)
	maps.Copy(given, serviceParameters(connString))
	return given
}

// serviceParameters returns the names of the parameters in the connection's section of the service
// file. The driver cannot report them, because it merges them with its defaults.
func serviceParameters(connString string) map[string]bool {
	service := cmp.Or(parameterValue(connString, "service"), os.Getenv("PGSERVICE"))
	if service == "" {
		return nil
	}

	home, _ := os.UserHomeDir()
	paths := []string{filepath.Join(home, ".pg_service.conf")}
	if path := cmp.Or(parameterValue(connString, "servicefile"), os.Getenv("PGSERVICEFILE")); path != "" {
		paths = []string{path}
	} else if platform.Windows {
		paths = slices.Insert(paths, 0, filepath.Join(os.Getenv("APPDATA"), "postgresql", ".pg_service.conf"))
	}

	for _, path := range paths {
		if text, err := os.ReadFile(path); err == nil { // the driver reports an unreadable file
			return sectionKeys(string(text), service)
		}
	}
	return nil
}

// sectionKeys returns the keys in one section of a service file.
func sectionKeys(text, section string) map[string]bool {
	keys := map[string]bool{}
	inSection := false
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "[") {
			inSection = line == "["+section+"]"
		} else if key, _, ok := strings.Cut(line, "="); ok && inSection {
			keys[strings.TrimSpace(key)] = true // the key of a comment starts with #
		}
	}
	return keys
}

// parameterValue returns a parameter of a connection string, or "" if it is not set.
func parameterValue(connString, name string) string {
	match := regexp.MustCompile(`(?:^|[\s?&])` + name + `\s*=\s*(?:'([^']*)'|([^\s&]*))`).FindStringSubmatch(connString)
	if match == nil {
		return ""
	}

	value := match[1] + match[2]
	if isURL(connString) {
		value, _ = url.PathUnescape(value)
	}
	return value
}
