package upgradetest

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/storekit"
)

// urlForms are the values of the option url to try, by plugin. HOST and PORT stand for
// the address of the test's listener. A form that a release rejected is not recorded.
var urlForms = map[string][]string{
	"mysql": {
		"mysql://HOST:PORT/db", "mysql://u:p@HOST:PORT/db", "mysql://u:p%40%2F%3F@HOST:PORT/db", "mysqls://u:p@HOST:PORT/db",
		"mariadb://u:p@HOST:PORT/db?ssl-mode=REQUIRED", "mysql://u:p@HOST:PORT,HOST:PORT/db", "mysql://u:p@HOST:PORT/db?parseTime=true",
		"u:p@tcp(HOST:PORT)/db", "mysql://u:p@tcp(HOST:PORT)/db",
	},
	"nats": {
		"nats://HOST:PORT", "nats://HOST:PORT/", "HOST:PORT", "u:p@HOST:PORT", "tls://HOST:PORT", "ws://HOST:PORT", "wss://HOST:PORT", "ws://HOST:PORT/path",
		"nats://token@HOST:PORT", "nats://u:p@HOST:PORT", "nats://u:p%40%2F%2C@HOST:PORT", "nats://u:p@q@HOST:PORT", "NATS://HOST:PORT",
		"nats://HOST:PORT,nats://HOST:PORT", "nats://HOST:PORT, nats://HOST:PORT", "nats://HOST:PORT,HOST:PORT", "nats://HOST:PORT,",
		"nats://u:p@HOST:PORT,nats://u:p@HOST:PORT", "nats://u:p@HOST:PORT,u:p@HOST:PORT", "nats://u:p@HOST:PORT,HOST:PORT",
		"nats://token@HOST:PORT,token@HOST:PORT", "u:p@HOST:PORT,u:p@HOST:PORT", "nats://HOST:PORT,tls://HOST:PORT",
	},
	"postgres": {
		"postgres://u@HOST:PORT/db", "postgresql://u:p@HOST:PORT/db", "postgres://u:p%40%2F%3F@HOST:PORT/db", "postgres://u:p@HOST:PORT",
		"postgres://u:p@HOST:PORT,HOST:PORT/db?target_session_attrs=read-write", "postgres:///db?host=HOST&port=PORT&user=u&password=p",
		"postgres://u:p@HOST:PORT/db?sslmode=disable&connect_timeout=3&application_name=a", "postgres://u:p@HOST:PORT/db?sslmode=require",
		"postgres://u:p@HOST:PORT/db?default_query_exec_mode=exec&pool_max_conns=4", "postgres://u:p@HOST:PORT/db?search_path=s&options=-c%20work_mem%3D8MB",
		"host=HOST port=PORT user=u password='p q' dbname=db", "host=HOST,HOST port=PORT,PORT user=u",
	},
	"rabbitmq": {
		"amqp://HOST:PORT", "amqp://HOST:PORT/", "amqps://HOST:PORT", "amqp://u@HOST:PORT", "amqp://u:p@HOST:PORT/vhost", "amqp://u:p@HOST:PORT/%2F",
		"amqp://u:p%40%2F%3F@HOST:PORT/a%2Fb", "amqp://u:p@q@HOST:PORT", "amqp://u:p@HOST:PORT,HOST:PORT/vhost", "amqp://u:p,q@HOST:PORT, HOST:PORT",
	},
	"redis": {
		"redis://HOST:PORT", "redis://HOST:PORT/", "redis://HOST:PORT/2", "rediss://HOST:PORT", "redis://:p@HOST:PORT", "redis://u:p@HOST:PORT/1",
		"redis://u:p%40%2F%3F@HOST:PORT", "redis://u:p@q@HOST:PORT", "redis://u:p,q@HOST:PORT", "REDIS://HOST:PORT",
	},
}

// TestURLs checks that each plugin accepts the urls that a release accepted, and connects
// to the address in the url.
func TestURLs(t *testing.T) {
	t.Parallel()
	checkGolden(t, "urls", func(t *testing.T, v *version) facts {
		found := facts{}
		for _, name := range v.plugins(t) {
			for _, form := range urlForms[name] {
				if err := dialURL(t, v.plugin(t, name), form); err != nil {
					t.Logf("%s does not connect to %s: %v", v.name, form, err)
					continue
				}
				found[name+" "+form] = "accepted"
			}
		}
		return found
	})
}

// dialURL opens a plugin with a url, and returns nil as soon as the plugin connects.
func dialURL(t *testing.T, plugin, form string) error {
	connected := errors.New("connected")
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)

	addr := brokenServer(t, func() { cancel(connected) })
	host, port, _ := net.SplitHostPort(addr)
	url := strings.NewReplacer("HOST", host, "PORT", port).Replace(form)

	c, err := storekit.Open(ctx, storekit.Plugin{
		Path: plugin, Namespace: namespace, Config: map[string]any{"url": url}, Logger: slog.New(slog.DiscardHandler),
	})
	switch {
	case err == nil:
		return errors.Join(errors.New("the plugin opened without a server"), c.Close())
	case context.Cause(ctx) == connected:
		return nil
	}
	return err
}

// brokenServer returns the address of a listener that calls onAccept for each connection
// and then closes the connection.
func brokenServer(t *testing.T, onAccept func()) string {
	l := must(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { l.Close() })

	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			onAccept()
			conn.Close()
		}
	}()
	return l.Addr().String()
}
