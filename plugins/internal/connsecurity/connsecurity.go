// Package connsecurity describes how a connection to a store is protected, in the same words for
// every backend.
package connsecurity

import (
	"crypto/tls"

	"github.com/anarchon-go/anarchon/core/store"
)

// Level is the protection of an established connection.
type Level int

const (
	Unknown    Level = iota // the backend cannot inspect the connection, as with the service's own client
	Plain                   // no TLS
	Unverified              // TLS with any certificate
	ChainOnly               // TLS with a certificate of a trusted CA for any host name
	Verified                // TLS with a certificate of a trusted CA for the host name
)

// Of returns the level of a connection whose handshake succeeded with c, which is nil if there was no
// handshake. If a callback replaces the standard verification, it must verify the chain.
func Of(c *tls.Config) Level {
	switch {
	case c == nil:
		return Plain
	case !c.InsecureSkipVerify:
		return Verified
	case c.VerifyConnection != nil || c.VerifyPeerCertificate != nil:
		return ChainOnly
	}
	return Unverified
}

const unknownText = "unknown (the plugin cannot inspect the connection)"

// Encryption returns the setting that says whether the connection is encrypted.
func (l Level) Encryption() store.Setting {
	value := "TLS"
	switch l {
	case Unknown:
		value = unknownText
	case Plain:
		value = "no TLS"
	}
	return store.Setting{Name: "connection", Value: value}
}

// Verification returns the setting that says whether the server's certificate was verified.
func (l Level) Verification() store.Setting {
	value := "no"
	switch l {
	case Unknown:
		value = unknownText
	case ChainOnly:
		value = "its CA, but not its host name"
	case Verified:
		value = "yes"
	}
	return store.Setting{Name: "server verified", Value: value}
}
