package croncmd

import (
	"net"
	"testing"
)

// Package status hides the errors of runs if there is no Visitor.
func TestPageShowsErrorsOnlyOnLoopback(t *testing.T) {
	for ip, want := range map[string]bool{"127.0.0.1": true, "::1": true, "0.0.0.0": false, "::": false, "192.0.2.1": false} {
		if got := visitorAt(net.ParseIP(ip)) != nil; got != want {
			t.Errorf("the page at %s has a Visitor = %v, want %v", ip, got, want)
		}
	}
}
