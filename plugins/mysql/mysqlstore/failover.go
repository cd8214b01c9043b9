package mysqlstore

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/go-sql-driver/mysql"
)

// If the url names several hosts, the connector sends all connections to one of them, the primary.
// A host check connects to every host, applies choosePrimary, and stores a primaryRecord.

// selection is the result of the last successful host check. It is zero before the first.
type selection struct {
	addr   string
	record primaryRecord // Writer is set even if the table has no record yet
	// needsCheck is true after a failed dial or host check, or a skipped one. A failover may have
	// happened since, which only the other hosts show.
	needsCheck bool
	conflict   error // not nil if another host accepts writes too
}

// hostCheck is one inspection of all hosts, which concurrent callers share.
type hostCheck struct {
	done chan struct{}
	err  error // valid once done is closed
}

func (c *connector) selection() selection {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.selected
}

// requireCheck makes the next connection wait for a check of all hosts.
func (c *connector) requireCheck() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.selected.needsCheck = true
}

// connectSelected connects to the selected host, and verifies that the host is still the primary.
func (c *connector) connectSelected(ctx context.Context, all []*mysql.Config) (driver.Conn, error) {
	selected := c.selection()
	i := slices.IndexFunc(all, func(s *mysql.Config) bool { return s.Addr == selected.addr })
	if i < 0 {
		return nil, errors.New("no host of the url is selected")
	}

	const withRole = true
	h := c.dial(ctx, all[i], withRole)
	err := h.writeError()
	roleChanged := h.writer() != selected.record.Writer || h.record.Generation > selected.record.Generation
	if err == nil && roleChanged {
		err = fmt.Errorf("%s: %w: its role has changed", h.addr, errNotPrimary)
	}
	if err != nil {
		h.close()
		if ctx.Err() == nil {
			c.requireCheck()
		}
		return nil, err
	}

	c.logServerChange(h)
	c.recordSecurity(h)
	return &primaryConn{driverConn: h.conn, connector: c, addr: h.addr, writer: h.writer()}, nil
}

// primaryConn is a connection that the pool discards once another host has been selected.
type primaryConn struct {
	driverConn
	connector    *connector
	addr, writer string
}

// ResetSession is called before the connection is reused.
func (p *primaryConn) ResetSession(ctx context.Context) error {
	if s := p.connector.selection(); s.addr != p.addr || s.record.Writer != p.writer {
		return driver.ErrBadConn
	}
	return p.driverConn.ResetSession(ctx)
}

// checkHosts selects the primary. The check continues after ctx ends, because a call can have
// less time than it takes to give up on an unresponsive host.
func (c *connector) checkHosts(ctx context.Context) error {
	c.mu.Lock()
	if err := c.life.Err(); err != nil {
		c.mu.Unlock()
		return err
	}

	check := c.check
	if check == nil {
		check = &hostCheck{done: make(chan struct{})}
		c.check = check
		c.background.Go(func() {
			defer close(check.done)
			const maxTries = 5 // other instances may be recording the same failover
			for range maxTries {
				check.err = c.selectPrimary(c.life)
				if !errors.Is(check.err, errRecordChanged) {
					break
				}
			}

			c.mu.Lock()
			defer c.mu.Unlock()
			c.check = nil
		})
	}
	c.mu.Unlock()

	select {
	case <-check.done:
		return check.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// selectPrimary inspects all hosts concurrently, chooses the primary and records the choice.
func (c *connector) selectPrimary(ctx context.Context) error {
	all, err := servers(c.cfg)
	if err != nil {
		return errors.New(err.Error()) // without a class, as in Connect
	}
	if len(all) == 1 {
		return nil
	}

	const withRole = true
	hosts := make([]*host, len(all))
	var dials sync.WaitGroup
	for i, hostConfig := range all {
		dials.Go(func() { hosts[i] = c.dial(ctx, hostConfig, withRole) })
	}
	dials.Wait()
	for _, h := range hosts {
		defer h.close()
	}

	known := c.selection().record
	h, err := choosePrimary(hosts, known)
	if err != nil {
		c.deselect(hosts)
		return err
	}

	conflict := checkSingleWriter(hosts)
	if conflict != nil {
		c.log.Error("several MySQL hosts accept writes", "using", h.addr, "error", conflict)
	}

	next := nextRecord(h, hosts, known)
	if c.cfg.Bool("create") && !c.restore.isWaiting() {
		ctx, cancel := context.WithTimeout(ctx, c.cfg.Duration("connectTimeout"))
		defer cancel()
		if err := h.writeRecord(ctx, quote(c.cfg.String("table")), next); err != nil && !tableUnavailable(err) {
			if errors.Is(err, errRecordChanged) {
				return err
			}
			return fmt.Errorf("%s: %w: recording it failed: %v", h.addr, errNotPrimary, err)
		}
	}
	next.Lineage, next.Generation = h.record.Lineage, h.record.Generation // as stored

	c.mu.Lock()
	c.selected = selection{addr: h.addr, record: next, conflict: conflict}
	c.mu.Unlock()
	c.logServerChange(h)
	return nil
}

// deselect records a failed host check. It retires the open connections if the selected host
// responded but is no longer the primary.
// The server itself does not stop writes to a replica, or those of an administrator.
func (c *connector) deselect(hosts []*host) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.selected.needsCheck = true
	c.selected.record.unpromoted = withoutReadOnly(c.selected.record.unpromoted, hosts)

	selectedResponded := slices.ContainsFunc(hosts, func(h *host) bool { return h.addr == c.selected.addr && h.err == nil })
	if selectedResponded {
		c.selected.addr = ""
	}
}
