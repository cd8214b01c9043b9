package conformance

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/inprocess"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/stores/recordcontract"
)

// A claim on an object store takes several requests of about 100 ms each.
func TestBadNeighbourAdaptsToTheStoresSpeed(t *testing.T) {
	kitTest(t)
	c, _ := checks.Get("batch/bad-neighbour")
	if res := runAtSpeed(t, c, 500*time.Millisecond); res.Outcome != kit.Pass {
		t.Errorf("want a pass\n%s", res.Text())
	}
}

func TestContractCheckDistinguishesThrottlingFromABug(t *testing.T) {
	kitTest(t)
	c, _ := checks.Get("contract/record")
	for text, throttled := range map[string]bool{
		"503 SlowDown":                      true,
		"503 Service Unavailable: SlowDown": true,
		"409 ConditionalRequestConflict":    false, // Set must return ErrChanged instead
	} {
		res := runCheck(t, 1, c, func() kit.Subject {
			s := model.New(model.Options{})
			return &inprocess.Memory{
				Process: func(string) store.Store { return s },
				Contract: func(context.Context) error {
					return &recordcontract.Failure{Method: "Cells.Set", Got: text, Err: text}
				},
			}
		})

		named := strings.Contains(res.Text(), "throttling")
		blamed := strings.Contains(res.Text(), "breaks the contract")
		if res.Outcome == kit.Pass {
			t.Errorf("%s: the check passed, want a failure or an error", text)
		}
		if res.Inconclusive != throttled {
			t.Errorf("%s: Inconclusive = %t, want %t\n%s", text, res.Inconclusive, throttled, res.Text())
		}
		if named != throttled {
			t.Errorf("%s: names throttling = %t, want %t\n%s", text, named, throttled, res.Text())
		}
		if blamed == throttled {
			t.Errorf("%s: blames the backend = %t, want %t\n%s", text, blamed, !throttled, res.Text())
		}
	}
}
