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

// dialer brings connections up to where a first command may go: the server answers,
// knows the user, and has the database. Whatever fails on the way is a [dialError]:
// no call was sent. The driver could log in too, but it tells what a server refuses
// then from what it refuses of a call by nothing.
type dialer struct {
	target  *target
	timeout time.Duration
	first   atomic.Pointer[string] // see prefer
}

// dialError says that a connection never came up: nothing was sent.
type dialError struct{ err error }

func (e *dialError) Error() string { return e.err.Error() }
func (e *dialError) Unwrap() error { return e.err }

// refusedLogin is what a server answered in place of letting us in. It is no error reply
// of the driver's kind: the driver takes those for answers to commands.
type refusedLogin string

func (r refusedLogin) Error() string { return string(r) }

var (
	errNoRedis = errors.New("the server's first words are none of a Redis")
	errPassed  = errors.New("another address answered first")
)

// toServer marks the context of a dial to a server, which has another login than the
// Sentinels that are asked within it.
type toServer struct{}

func (d *dialer) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if first := d.first.Load(); first != nil && *first != addr {
		return nil, &dialError{errPassed}
	}
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	conn, err := d.connect(ctx, network, addr)
	if err != nil {
		return nil, &dialError{err}
	}
	login, db := d.target.login, d.target.db
	sentinel := d.target.sentinelMaster != "" && ctx.Value(toServer{}) == nil
	if sentinel {
		login, db = d.target.sentinelLogin, 0
	}
	// Who gives the dial up must not have to wait for a silent server.
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	err = begin(conn, login, db)
	if !stop() && err == nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		_ = conn.Close()
		if sentinel {
			err = fmt.Errorf("the Sentinel %s (its login is in the options sentinelUsername and sentinelPassword): %w", addr, err)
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
	return (&tls.Dialer{NetDialer: plain, Config: d.target.tlsFor(addr)}).DialContext(ctx, network, addr)
}

// begin says who we are and which database is meant, or just that we are there.
func begin(conn net.Conn, login login, db int) error {
	var words [][]string
	user, password := login()
	if password != "" {
		words = append(words, []string{"AUTH", cmp.Or(user, "default"), password})
	}
	if db != 0 {
		words = append(words, []string{"SELECT", strconv.Itoa(db)})
	}
	if len(words) == 0 {
		words = append(words, []string{"PING"})
	}
	var out bytes.Buffer
	for _, w := range words {
		fmt.Fprintf(&out, "*%d\r\n", len(w))
		for _, s := range w {
			fmt.Fprintf(&out, "$%d\r\n%s\r\n", len(s), s)
		}
	}
	if _, err := conn.Write(out.Bytes()); err != nil {
		return err
	}
	in := bufio.NewReader(conn)
	for _, w := range words {
		line, err := in.ReadString('\n')
		switch {
		case line != "" && line[0] != '+' && line[0] != '-':
			return errNoRedis
		case err != nil:
			return err
		case line[0] == '-' && (w[0] != "PING" || shutsOut(line[1:])):
			return refusedLogin(strings.TrimSpace(line[1:]))
		}
	}
	return nil
}

// shutsOut reports whether an error reply says that nothing else will be answered.
func shutsOut(reply string) bool {
	return slices.Contains([]string{"NOAUTH", "DENIED", "ERR max number of clients"}, refusalOf(refusedLogin(reply)).prefix)
}

// prefer finds the first of the configured addresses that answers, and makes dials to
// others fail at once until done is called.
func (d *dialer) prefer(ctx context.Context) (done func(), err error) {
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
			answers <- answer{addr, err}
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
