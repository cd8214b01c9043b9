package engine

import "testing"

func TestPortsStayOnLoopbackUnlessAnotherHostIsNamed(t *testing.T) {
	const loopback, all = "127.0.0.1", "0.0.0.0"
	for _, tt := range []struct{ engine, override, host, bind string }{
		{engine: "unix:///var/run/docker.sock", host: loopback, bind: loopback},
		{engine: "npipe:////./pipe/docker_engine", host: loopback, bind: loopback},
		{engine: "tcp://LocalHost:2375", host: loopback, bind: loopback},
		{engine: "tcp://[::1]:2375", host: loopback, bind: loopback},
		{engine: "tcp://0.0.0.0:2375", host: loopback, bind: loopback},
		{engine: "tcp://docker:2375", host: "docker", bind: all},
		{engine: "https://192.0.2.1:2376", host: "192.0.2.1", bind: all},
		{engine: "tcp://docker:2375", override: "localhost", host: loopback, bind: loopback},
		{override: "host.docker.internal", host: "host.docker.internal", bind: all},
		{override: "[2001:db8::1]", host: "2001:db8::1", bind: "::"},
	} {
		t.Run(tt.engine+","+tt.override, func(t *testing.T) {
			t.Setenv("DOCKER_HOST", tt.engine)
			t.Setenv(HostOverride, tt.override)

			host, bind := PortHost()
			if host != tt.host {
				t.Errorf("host = %s, want %s", host, tt.host)
			}
			if bind.String() != tt.bind {
				t.Errorf("bind = %s, want %s", bind, tt.bind)
			}
		})
	}
}
