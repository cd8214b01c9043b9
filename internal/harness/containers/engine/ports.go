package engine

import (
	"net/netip"
	"net/url"
	"os"
	"strings"
)

// HostOverride is the environment variable that names the host of the published ports.
const HostOverride = "TESTCONTAINERS_HOST_OVERRIDE"

// PortHost returns the host at which this process reaches the ports of containers, and the address
// on which the engine must publish them. Both are the loopback address unless [HostOverride] or
// DOCKER_HOST names another host, because test servers have weak passwords or none.
func PortHost() (host string, bind netip.Addr) {
	host = strings.Trim(os.Getenv(HostOverride), "[]")
	if host == "" {
		host = tcpHostname(os.Getenv("DOCKER_HOST"))
	}

	ip, _ := netip.ParseAddr(host) // the zero Addr for a host name
	isLocalName := host == "" || strings.EqualFold(host, "localhost")
	if isLocalName || ip.IsLoopback() || ip.IsUnspecified() {
		return "127.0.0.1", netip.MustParseAddr("127.0.0.1")
	}

	// Use all interfaces, because behind NAT the named address belongs to none of them.
	if ip.Is6() {
		return host, netip.IPv6Unspecified()
	}
	return host, netip.IPv4Unspecified()
}

// tcpHostname returns the host name in an engine's address, or "" if the address does not use TCP.
func tcpHostname(address string) string {
	at, err := url.Parse(address)
	if err != nil {
		return ""
	}

	switch at.Scheme {
	case "tcp", "http", "https":
		return at.Hostname()
	}
	return ""
}
