package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/cli"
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
		Long: `Serves the status page of a store on this machine alone, until Ctrl-C: what runs, what is
next, what became of each planned slot. It only looks, unless -change lets it run, pause and
stop jobs: then whoever can open a connection on this machine can do that in your name.

For a store that only another machine reaches, run it there, and forward the port:
ssh -L 8080:127.0.0.1:8080 HOST. A service can have the page beside its own: see package status.`,
		Example: `  anarchon ui -config path=jobs.db
  anarchon ui -plugin postgres -config url=@/run/secrets/db -port 9000 -change`,
		Args: cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			name, err := whoAsks(by)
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
			s, err := core.New(plugin.Client, core.Options{}) // it has no jobs, and does not run: it looks, and changes marks in the store
			if err != nil {
				return err
			}
			page := status.New(s, status.Options{Title: plugin.about.Product, Visitor: func(*http.Request) status.Visitor { return visitor }})
			l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(int(port))))
			if err != nil {
				return fmt.Errorf("%w; choose another port: -port, 0 for any that is free", err)
			}
			fmt.Fprintf(cmd.OutOrStdout(), "http://%s/ shows the jobs, until Ctrl-C\n", l.Addr())
			return serve(cmd.Context(), l, onlyHere(page))
		},
	}
	where.add(cmd)
	f := cmd.Flags()
	f.Uint16Var(&port, "port", 8080, "where to serve on 127.0.0.1; 0: any free port")
	f.BoolVar(&change, "change", false, "let the page run, pause and stop jobs")
	f.StringVar(&by, "by", "", "who changes something, as the store shall remember it; default: user@host")
	return cmd
}

// onlyHere refuses requests for another host: a page on the internet may let its own name
// point to this machine, and read what the browser gets from here.
func onlyHere(page http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := r.Host
		if h, _, err := net.SplitHostPort(host); err == nil {
			host = h
		}
		if ip := net.ParseIP(host); host != "localhost" && (ip == nil || !ip.IsLoopback()) {
			http.Error(w, fmt.Sprintf("This page is for this machine alone, and not for the host %q. Open it as http://127.0.0.1", host), http.StatusMisdirectedRequest)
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
