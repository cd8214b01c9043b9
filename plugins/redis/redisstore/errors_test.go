package redisstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
)

func TestClassify(t *testing.T) {
	refused := &net.OpError{Op: "dial", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	for _, c := range []struct {
		err   error
		class error
		word  string
	}{
		{&dialError{refused}, store.ErrNotApplied, "nothing listens"},
		{&dialError{&net.DNSError{Name: "h", Err: "no such host"}}, store.ErrNotApplied, "resolver"},
		{redis.ErrPoolTimeout, store.ErrNotApplied, ""},
		{redis.ErrClosed, store.ErrNotApplied, ""},
		{context.DeadlineExceeded, store.ErrNotApplied, ""},
		{context.Canceled, store.ErrNotApplied, ""},
		{replyError("NOSCRIPT No matching script"), store.ErrNotApplied, ""},
		{replyError("OOM command not allowed when used memory > 'maxmemory'."), store.ErrNotApplied, "maxmemory"},
		{replyError("READONLY You can't write against a read only replica."), store.ErrNotApplied, "primary"},
		{replyError("NOAUTH Authentication required."), store.ErrNotApplied, "password"},
		{replyError("WRONGPASS invalid username-password pair or user is disabled."), store.ErrNotApplied, "password"},
		{replyError("NOPERM User u has no permissions to run the 'evalsha' command"), store.ErrNotApplied, "evalsha"},
		{replyError("LOADING Redis is loading the dataset in memory"), store.ErrNotApplied, ""},
		{replyError("MASTERDOWN Link with MASTER is down"), store.ErrNotApplied, ""},
		{replyError("CLUSTERDOWN Hash slot not served"), store.ErrNotApplied, "slot"},
		{replyError("TRYAGAIN Multiple keys request during rehashing of slot"), store.ErrNotApplied, ""},
		{replyError("MOVED 1 127.0.0.1:1"), store.ErrNotApplied, "cluster"},
		{replyError("BUSY Redis is busy running a script."), store.ErrNotApplied, ""},
		{replyError("MISCONF Errors writing to the AOF file"), store.ErrNotApplied, "disk"},
		{replyError("NOREPLICAS Not enough good replicas to write."), store.ErrNotApplied, "replicas"},
		{replyError("ERR max number of clients reached"), store.ErrNotApplied, "maxclients"},
		{replyError("ERR unknown command 'EVALSHA'"), store.ErrNotApplied, ""},

		{replyError("ERR user_script:12: attempt to index a nil value"), store.ErrUnknown, "user_script"},
		{replyError("SOMETHING new"), store.ErrUnknown, "SOMETHING"},
		{io.EOF, store.ErrUnknown, "closed the connection"},
		{&net.OpError{Op: "read", Err: syscall.ECONNRESET}, store.ErrUnknown, ""},
		{&net.OpError{Op: "read", Err: os.ErrDeadlineExceeded}, store.ErrUnknown, "no answer in time"},
		{&net.OpError{Op: "write", Err: syscall.EPIPE}, store.ErrUnknown, ""},
		{fmt.Errorf("wrapped: %w", context.DeadlineExceeded), store.ErrUnknown, ""},
		{errReply, store.ErrUnknown, ""},
		{store.ErrUnsupported, store.ErrInvalid, ""},
	} {
		err := errs.Call("claim", c.err)
		if !errors.Is(err, c.class) {
			t.Errorf("%v is classified as %v; want %v", c.err, err, c.class)
		}

		for _, other := range []error{store.ErrInvalid, store.ErrNotApplied, store.ErrUnknown} {
			if other != c.class && errors.Is(err, other) {
				t.Errorf("%v is also classified as %v", c.err, other)
			}
		}
		if !errors.Is(err, c.err) {
			t.Errorf("%v lost its cause: %v", c.err, err)
		}
		wantWords(t, err.Error(), []string{c.word})
	}
}
