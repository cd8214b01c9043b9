package browsertest

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/remote"

	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
)

// browser starts Chromium in a container. It returns a tab and the address at which the container
// reaches this machine.
func browser(t *testing.T) (tab context.Context, host string) {
	t.Helper()
	address, host := startChromium(t)
	return openTab(t, address, "ERR_CONNECTION"), host // expected after an instance is killed
}

// startChromium returns the address of a new browser, and the address at which it reaches this machine.
func startChromium(t *testing.T) (address, host string) {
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
	return c.Addr(), host
}

// openTab opens a tab in the browser at address. An error in the tab's console, such as a violation
// of the content security policy, fails the test unless it contains one of expectedErrors.
func openTab(t *testing.T, address string, expectedErrors ...string) context.Context {
	t.Helper()
	all, cancel := remote.NewAllocator(t.Context(), "ws://"+address)
	t.Cleanup(cancel)
	tab, cancel := chromedp.NewContext(all)
	t.Cleanup(cancel)
	do(t, tab, chromedp.EmulateViewport(1280, 900))

	console := chromedp.Console(tab)
	go func() {
		for m, err := range console {
			isError := err == nil && (m.IsException() || m.Type == chromedp.ConsoleError)
			isInMessage := func(text string) bool { return strings.Contains(m.String(), text) }
			if isError && !slices.ContainsFunc(expectedErrors, isInMessage) {
				t.Errorf("browser console: %v", m)
			}
		}
	}()
	return tab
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

// until waits until a JavaScript expression is true.
func until(condition string) step {
	return chromedp.Func(func(ctx context.Context, tab *chromedp.Target) error {
		for end := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
			holds, err := chromedp.Evaluate[bool]("Boolean("+condition+")")(ctx, tab)
			if err == nil && holds {
				return nil
			}
			if time.Now().After(end) || ctx.Err() != nil {
				return fmt.Errorf("%s did not become true (%v)", condition, err)
			}
		}
	})
}

// script runs JavaScript statements.
func script(statements string) step {
	return chromedp.Evaluate[chromedp.Void](statements + "; undefined")
}

func selectText(selector string) step {
	return script(fmt.Sprintf("getSelection().selectAllChildren(document.querySelector(%q))", selector))
}

func focus(selector string) step {
	return script(fmt.Sprintf("document.querySelector(%q).focus()", selector))
}

// colorScheme selects the "light" or "dark" theme.
func colorScheme(scheme string) step {
	return chromedp.Func(func(ctx context.Context, tab *chromedp.Target) error {
		media := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}}
		_, err := cdp.Call(ctx, tab, emulation.SetEmulatedMedia, media)
		return err
	})
}

func click(selector string) step {
	return chromedp.Steps(chromedp.WaitVisible(chromedp.CSS(selector)), chromedp.Click(chromedp.CSS(selector)))
}

func write(selector, text string) step { return chromedp.SendKeys(chromedp.CSS(selector), text) }
