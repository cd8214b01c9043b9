package redisstore

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// dialer opens a connection, authenticates and selects the database. Any failure is a [dialError],
// which proves that no call was sent. The driver could authenticate too, but its errors do not
// distinguish a rejected login from a rejected command.
type dialer struct {
	target  *target
	timeout time.Duration
	primary string                 // with Sentinel: the primary's address, or empty for a dialer of Sentinels
	first   atomic.Pointer[string] // if set, the only address that may be dialed; see preferFirstResponder
}

// dialError reports that a connection could not be established, so no call was sent.
type dialError struct{ err error }

func (e *dialError) Error() string { return e.err.Error() }
func (e *dialError) Unwrap() error { return e.err }

// handshakeError is an error reply received during the handshake. It must not implement
// redis.Error, because the driver treats those as replies to commands.
type handshakeError string

func (r handshakeError) Error() string { return string(r) }

var (
	errNotRedis       = errors.New("the server's first reply is not in the Redis protocol")
	errAddressSkipped = errors.New("address skipped because another address responded first")
)

func (d *dialer) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if first := d.first.Load(); first != nil && *first != addr {
		return nil, &dialError{errAddressSkipped}
	}

	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	conn, err := d.connect(ctx, network, addr)
	if err != nil {
		return nil, &dialError{err}
	}

	login := d.target.login
	db := d.target.db
	sentinel := d.target.sentinelMaster != "" && d.primary == ""
	if sentinel {
		login = d.target.sentinelLogin
		db = 0
	}

	// Interrupt the handshake when ctx is done, in case the server is unresponsive.
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	err = handshake(conn, login, db)
	interrupted := !stop()
	if interrupted && err == nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		_ = conn.Close()
		if sentinel {
			err = fmt.Errorf("the Sentinel %s (its credentials are in the options sentinelUsername and sentinelPassword): %w", addr, err)
		}
		return nil, &dialError{err}
	}
	return conn, nil
}

func (d *dialer) connect(ctx context.Context, network, addr string) (net.Conn, error) {
	plain := &net.Dialer{}
	if d.target.tls == nil {
		return plain.DialContext(ctx, network, addr)
	}
	secure := &tls.Dialer{NetDialer: plain, Config: d.target.tlsFor(addr)}
	return secure.DialContext(ctx, network, addr)
}

// handshake sends AUTH and SELECT as needed, or PING if neither is needed.
func handshake(conn net.Conn, login login, db int) error {
	var commands [][]string
	user, password := login()
	if password != "" {
		commands = append(commands, []string{"AUTH", cmp.Or(user, "default"), password})
	}
	if db != 0 {
		commands = append(commands, []string{"SELECT", strconv.Itoa(db)})
	}
	if len(commands) == 0 {
		commands = append(commands, []string{"PING"})
	}

	var out bytes.Buffer
	for _, command := range commands {
		fmt.Fprintf(&out, "*%d\r\n", len(command))
		for _, word := range command {
			fmt.Fprintf(&out, "$%d\r\n%s\r\n", len(word), word)
		}
	}
	if _, err := conn.Write(out.Bytes()); err != nil {
		return err
	}

	in := bufio.NewReader(conn)
	for _, command := range commands {
		line, err := in.ReadString('\n')
		switch {
		case line != "" && line[0] != '+' && line[0] != '-':
			return errNotRedis
		case err != nil:
			return err
		case line[0] == '-':
			// A user may lack the permission for PING and still use the connection.
			if command[0] != "PING" || rejectsConnection(line[1:]) {
				return handshakeError(strings.TrimSpace(line[1:]))
			}
		}
	}
	return nil
}

// rejectsConnection reports whether an error reply means that the server will reject every command
// on this connection.
func rejectsConnection(reply string) bool {
	prefix := refusalOf(handshakeError(reply)).prefix
	return slices.Contains([]string{"NOAUTH", "DENIED", "ERR max number of clients"}, prefix)
}

// preferFirstResponder dials all configured addresses concurrently and picks the first that
// responds. Until done is called, dials to other addresses fail immediately.
func (d *dialer) preferFirstResponder(ctx context.Context) (done func(), err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	type answer struct {
		addr string
		err  error
	}
	answers := make(chan answer, len(d.target.addrs))
	for _, addr := range d.target.addrs {
		go func() {
			conn, err := d.dial(ctx, "tcp", addr)
			if err == nil {
				_ = conn.Close()
			}
			answers <- answer{addr: addr, err: err}
		}()
	}

	for range d.target.addrs {
		a := <-answers
		if a.err == nil {
			d.first.Store(&a.addr)
			return func() { d.first.Store(nil) }, nil
		}
		err = a.err
	}
	return nil, err
}
