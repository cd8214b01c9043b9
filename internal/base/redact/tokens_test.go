package redact

import (
	"errors"
	"net/http"
	"strings"
	"testing"
)

func TestTokensInURLsAreHidden(t *testing.T) {
	for _, marked := range []string{
		`notify: Post "https://hooks.example/«services/T1/B2/x9»": dial tcp 10.0.0.1:443: i/o timeout`,
		`Get "http://[::1]:8080/«bot1:a-b_c/send?text=a b\"c»": EOF`,
		`Head "https://api?«key=k»": EOF`,
		`Get "https://«t0ken:***»@api/«v1»": EOF`,
		`{"error":"Post \"https://hooks/«T1/x9»\": EOF","url":"https://shop/orders/1"}`,
		`Put "https://a/«1»": EOF; Delete "https://b/«2»": EOF`,
		`parse "https://hooks/«T1/x9\n»": net/url: invalid control character in URL`,
		`Post "hooks.example/«T1/x9»": unsupported protocol scheme ""`,
		"fatal: unable to access 'https://«ghp_a1»@github.com/acme/app.git/': 403",
		"git+https://«t0.k-en»:@host/app",
		"nats://«one»@h1,nats://«two»@h2",
	} {
		text, want := unmark(marked)
		if got := Passwords(text); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
		if again := Passwords(want); again != want {
			t.Errorf("%s\nbecame %s", want, again)
		}
	}
}

func TestIdentifiersInURLsAreKept(t *testing.T) {
	env := []string{"REPO=https://acme-corp@dev.example/acme-corp/app"}
	for _, text := range []string{
		"GET https://shop.example/orders/0b9f6c1e-52a4-4d0c-9c1b-7f3e2a6d8e41: 404",
		"charge https://pay.example/v1/invoices/in_1MtHbELkdIwHu7ixl4OzzPMv: 402 Payment Required",
		"see https://traces.example/trace/4bf92f3577b34da6a3ce929d0e0e4736?span=00f067aa0ba902b7",
		`upload "https://s3.example/backups/db-20270105T003000Z-9f86d081.tar.gz": 503 Slow Down`,
		`Get "orders/4711": not found`,
		`Get "https://api.example/": EOF`,
		"postgres://app@db/jobs",
		"https://social.example/@kim and http://api,kim@example.com",
		"no project acme-corp",
	} {
		if got := Output(text, env, false); got != text {
			t.Errorf("%s\nbecame %s", text, got)
		}
	}
}

type unreachable struct{}

func (unreachable) RoundTrip(*http.Request) (*http.Response, error) {
	return nil, errors.New("no route")
}

func TestErrorOfPackageHTTPKeepsHostAndCause(t *testing.T) {
	client := http.Client{Transport: unreachable{}}
	_, err := client.Post("https://t0ken@hooks.example/T1/x9?key=k#part", "text/plain", strings.NewReader(""))

	const want = `Post "https://[secret]@hooks.example/[secret]": no route`
	if got := Passwords(err.Error()); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
