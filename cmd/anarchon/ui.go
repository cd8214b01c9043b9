package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/status"
)

func uiCommand() *cobra.Command {
	var (
		where  storeFlags
		port   uint16
		change bool
		by     string
	)
	cmd := &cobra.Command{
		Use:   "ui",
		Short: "Show the jobs of a store in the browser",
		Long: `Serves a store's status page on 127.0.0.1 until Ctrl-C. The page shows running jobs,
upcoming runs and the outcome of each scheduled slot. It is read-only by default. With
-change, anyone who can connect from this machine can run, pause and stop jobs in your name.

If only another machine can reach the store, run the command there and forward the port:
ssh -L 8080:127.0.0.1:8080 HOST. A service can also serve the page itself: see package status.`,
		Example: `  anarchon ui -store sqlite:jobs.db
  anarchon ui -store @/run/secrets/db -port 9000 -change`,
		Args: cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			name, err := operatorName(by)
			if err != nil {
				return err
			}
			visitor := status.Visitor{Name: name, May: status.Look}
			if change {
				visitor.May = status.All
			}
			plugin, err := where.open(cmd.Context())
			if err != nil {
				return err
			}
			defer plugin.Close()
			s, err := core.New(plugin.Client, core.Options{}) // has no jobs and is never run; the page only uses it to access the store
			if err != nil {
				return err
			}
			title := pageTitle(plugin.desc.Product, plugin.plugin.value)
			page := status.New(s, status.Options{Title: title, Visitor: func(*http.Request) status.Visitor { return visitor }})
			l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(int(port))))
			if err != nil {
				return fmt.Errorf("%w; choose another port with -port, or -port 0 for any free port", err)
			}
			fmt.Fprintf(cmd.OutOrStdout(), "http://%s/ shows the jobs of %s, until Ctrl-C\n", l.Addr(), sanitize(title))
			return serve(cmd.Context(), l, loopbackOnly(page))
		},
	}
	where.add(cmd)
	f := cmd.Flags()
	f.Uint16Var(&port, "port", 8080, "the port to listen on at 127.0.0.1; 0 picks a free port")
	f.BoolVar(&change, "change", false, "let the page run, pause and stop jobs")
	f.StringVar(&by, "by", "", "the name recorded in the store with each change; default: user@host")
	return cmd
}

// pageTitle names a store and its namespace, given the values of the plugin's options. It shows
// only the host and path of a URL, because the other parts may hold credentials.
func pageTitle(product string, option func(name string) string) string {
	title := product
	if path := option("path"); path != "" {
		title += " at " + path
	} else if u, err := url.Parse(option("url")); err == nil && u.Host != "" && !strings.Contains(u.Path+u.RawQuery+u.Fragment, "@") {
		title += " at " + u.Host + u.Path // a later @ would mean that a password was parsed as the host
	}
	if namespace := option("namespace"); namespace != "" {
		title += ", namespace " + namespace
	}
	return title
}

// loopbackOnly rejects requests whose Host is not a loopback address. This prevents DNS rebinding,
// in which a website points its own name at this machine to read the page.
func loopbackOnly(page http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := r.Host
		if h, _, err := net.SplitHostPort(host); err == nil {
			host = h
		}
		if ip := net.ParseIP(host); host != "localhost" && (ip == nil || !ip.IsLoopback()) {
			http.Error(w, fmt.Sprintf("This page is served only to this machine, not for the host %q. Open it at http://127.0.0.1", host), http.StatusMisdirectedRequest)
			return
		}
		if r.URL.Path != "/" {
			http.NotFound(w, r)
			return
		}
		page.ServeHTTP(w, r)
	})
}

// serve serves until ctx is done.
func serve(ctx context.Context, l net.Listener, h http.Handler) error {
	server := &http.Server{Handler: h, ReadHeaderTimeout: 10 * time.Second}
	stop := context.AfterFunc(ctx, func() {
		end, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
		defer cancel()
		if server.Shutdown(end) != nil {
			server.Close()
		}
	})
	defer stop()
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}
