//go:build linux || darwin

package shell

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestErrorOmitsSecretsButLogDoesNot(t *testing.T) {
	f := newFixture(t)
	err := f.run(Command{Script: `m="$API_TOKEN for db://app:hunter2@db: refused"; echo "$m"; echo "$m" >&2; exit 1`, Env: []string{"API_TOKEN=t0ken\x01-1"}})

	failed, ok := errors.AsType[*Error](err)
	if !ok {
		t.Fatalf("got %v, want an *Error", err)
	}
	if want := "exit status 1; stderr: [secret] for db://app:[secret]@db: refused"; err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}

	const want = "[secret] for db://app:[secret]@db: refused"
	if failed.Stdout != want {
		t.Errorf("Stdout = %s, want %s", failed.Stdout, want)
	}
	if failed.Stderr != want {
		t.Errorf("Stderr = %s, want %s", failed.Stderr, want)
	}
	f.wantLogged("hunter2")
}

func TestTruncationLeavesNoPartOfASecret(t *testing.T) {
	secret := "1" + strings.Repeat("Z", 200)
	for name, script := range map[string]string{
		"variable at the limit of the error": fmt.Sprintf(`printf '%%s %%0%dd' "$API_TOKEN" 0`, maxTailBytes-100),
		"URL at the limit of the error":      fmt.Sprintf(`printf 'db://app:%%s@db %%0%dd' "$PLAIN" 0`, maxTailBytes-100),
		// The masks are so short that the start of what was kept of the stream fits into the error.
		"variable at the limit of the stream": `i=0; while [ $((i+=1)) -lt 1000 ]; do printf %s "$API_TOKEN"; done; printf 0`,
	} {
		f := newFixture(t)
		env := []string{"PLAIN=" + secret}
		if strings.Contains(script, "API_TOKEN") {
			env = []string{"API_TOKEN=" + secret}
		}

		err := f.run(Command{Script: "{ " + script + "; echo ' cause'; } >&2; exit 1", Env: env})
		if err == nil || strings.Contains(err.Error(), "Z") || !strings.HasSuffix(err.Error(), "0 cause") {
			t.Errorf("%s: got %.200v, want the cause without a part of the secret", name, err)
		}
	}
}
