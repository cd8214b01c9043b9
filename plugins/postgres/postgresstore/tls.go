package postgresstore

import (
	"crypto/tls"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/anarchon-go/anarchon/internal/storeurl"
	"github.com/anarchon-go/anarchon/plugins/internal/connsecurity"
)

const ignoredCAWarning = "the CA certificate (sslRootCert) has no effect with the sslMode allow or prefer, the default: " +
	storeurl.AcceptsAnyServer + ", even without TLS; set sslMode to verify-full, or sslmode=verify-full in the url"

// securityOf returns the protection of conn. The mode alone does not determine it, because allow and
// prefer leave the choice to the server, and a Unix socket never uses TLS.
func securityOf(conn *pgx.Conn) connsecurity.Level {
	secure, ok := conn.PgConn().Conn().(*tls.Conn)
	if !ok {
		return connsecurity.Plain
	}
	if len(secure.ConnectionState().VerifiedChains) > 0 {
		return connsecurity.Verified
	}

	for _, address := range allAddresses(&conn.Config().Config) {
		if connsecurity.Of(address.TLSConfig) == connsecurity.ChainOnly { // all hosts have the same mode
			return connsecurity.ChainOnly
		}
	}
	return connsecurity.Unverified
}

// ignoresCA reports whether cfg has CA certificates, and a mode in which the driver does not use them.
func ignoresCA(cfg *pgconn.Config) bool {
	return slices.ContainsFunc(allAddresses(cfg), func(address *pgconn.FallbackConfig) bool {
		return connsecurity.Of(address.TLSConfig) == connsecurity.Unverified && address.TLSConfig.RootCAs != nil
	})
}
