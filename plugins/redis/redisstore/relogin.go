package redisstore

import "sync"

// userWatch detects that the options name another user, as after a change of the url's file. A user
// that has lost its permissions keeps its connections, so the backend must replace them itself.
//
// Unlike the SQL backends, this one does not reconnect after every denial, because a healthy user
// may permanently lack a permission, such as that for SCAN.
type userWatch struct {
	read login

	mu      sync.Mutex
	last    string // the user that login returned last
	changed bool   // an open connection may belong to another user than last
}

func newUserWatch(read login) *userWatch {
	username, _ := read()
	return &userWatch{read: read, last: username}
}

// login returns the current credentials, and records the user.
func (w *userWatch) login() (username, password string) {
	username, password = w.read()

	w.mu.Lock()
	defer w.mu.Unlock()
	if username != w.last {
		w.last = username
		w.changed = true
	}
	return username, password
}

// takeChange reports whether the user has changed since the previous call.
func (w *userWatch) takeChange() bool {
	w.login()

	w.mu.Lock()
	defer w.mu.Unlock()
	changed := w.changed
	w.changed = false
	return changed
}

// reloginIfDenied replaces the connections if err is NOPERM and the user has changed. Calls in flight
// finish on their connections. A Cluster's topology is dropped too, so one of the configured nodes
// must still exist, as at a start.
func (p *pool) reloginIfDenied(err error) {
	isDenied := refusalOf(err).prefix == "NOPERM"
	if isDenied && p.user != nil && p.user.takeChange() {
		p.conns.Reset()
	}
}
