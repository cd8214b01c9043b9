package browsertest

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/remote"

	"github.com/anarchon-go/anarchon/conformance/containers"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
)

// browser starts Chromium in a container. It returns a tab and the address at which the container
// reaches this machine.
func browser(t *testing.T) (tab context.Context, host string) {
	t.Helper()
	c := containertest.Start(t, containers.Spec{Image: "chromium", Port: 9222, Ready: "DevTools listening"})

	routes, err := c.Exec(t.Context(), "cat", "/proc/net/route")
	if err != nil {
		t.Fatal(err)
	}
	host = gateway(routes)
	if l, err := net.Listen("tcp", net.JoinHostPort(host, "0")); err != nil {
		t.Skipf("the container's gateway %q is not this machine, so a browser in it does not reach this test: %v", host, err)
	} else {
		l.Close()
	}

	all, cancel := remote.NewAllocator(t.Context(), "ws://"+c.Addr())
	t.Cleanup(cancel)
	tab, cancel = chromedp.NewContext(all)
	t.Cleanup(cancel)
	do(t, tab, chromedp.EmulateViewport(1280, 900))

	console := chromedp.Console(tab)
	go func() {
		for m, err := range console {
			// Connection errors are expected after an instance is killed. Any other error, such as
			// a Content-Security-Policy violation, fails the test.
			isError := err == nil && (m.IsException() || m.Type == chromedp.ConsoleError)
			if isError && !strings.Contains(m.String(), "ERR_CONNECTION") {
				t.Errorf("browser console: %v", m)
			}
		}
	}()
	return tab, host
}

// gateway returns the default gateway in the text of /proc/net/route. Its columns are the interface,
// the destination and the gateway, with addresses in little-endian hexadecimal.
func gateway(routes string) string {
	for line := range strings.Lines(routes) {
		if f := strings.Fields(line); len(f) > 2 && f[1] == "00000000" {
			if b, err := hex.DecodeString(f[2]); err == nil && len(b) == 4 {
				return net.IP(binary.BigEndian.AppendUint32(nil, binary.LittleEndian.Uint32(b))).String()
			}
		}
	}
	return ""
}

type step = chromedp.Action[chromedp.Void]

func do(t *testing.T, tab context.Context, steps ...step) {
	t.Helper()
	if err := chromedp.Do(tab, steps...); err != nil {
		t.Fatal(err)
	}
}

// shows waits until the page has all these texts.
func shows(texts ...string) step {
	return chromedp.Func(func(ctx context.Context, tab *chromedp.Target) error {
		for _, want := range texts {
			for end := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
				text, err := chromedp.Evaluate[string]("document.body ? document.body.innerText : ''")(ctx, tab)
				if err == nil && strings.Contains(text, want) {
					break
				}
				if time.Now().After(end) || ctx.Err() != nil {
					return fmt.Errorf("the page lacks %q (%v):\n%s", want, err, text)
				}
			}
		}
		return nil
	})
}

func click(selector string) step {
	return chromedp.Steps(chromedp.WaitVisible(chromedp.CSS(selector)), chromedp.Click(chromedp.CSS(selector)))
}

func write(selector, text string) step { return chromedp.SendKeys(chromedp.CSS(selector), text) }
