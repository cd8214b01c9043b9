package conformance

import (
	"context"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/inprocess"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/mutants"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/stores/recordcontract"
	"github.com/anarchon-go/anarchon/internal/stores/recordcontract/faulty"
)

var truncator = buildOnce("truncator") // a record backend that truncates values

// The contract test runs before every other check, and its failure names the method, the input,
// and the expected and the observed result.
func TestContractFailureComesFirst(t *testing.T) {
	kitTest(t)
	skipUnderShort(t)
	t.Parallel()
	plugin, err := truncator()
	if err != nil {
		t.Fatal(err)
	}

	out, exit := execSuite(t, "-plugin", plugin, "-test.run", "TestConformance/(contract|describe)/(record|complete)")
	if exit == 0 {
		t.Errorf("the suite passed a plugin that truncates values:\n%s", out)
	}
	wantOutput(t, out, "Cells.Set or Cells.Get breaks the contract", "input: a Get of the key, after a Set",
		`want:  "…a" with 999999 bytes`, `got:   "…a" with 65535 bytes`)
	if before, _, _ := strings.Cut(out, "contract/record"); strings.Contains(before, "describe/complete") {
		t.Errorf("another check ran before the contract test:\n%s", out)
	}
}

func TestContractIsNotApplicableToOtherPlugins(t *testing.T) {
	kitTest(t)
	skipUnderShort(t)
	t.Parallel()
	plugin, err := faultyPlugin()
	if err != nil {
		t.Fatal(err)
	}

	out, exit := execSuite(t, "-plugin", plugin, "-variant", "honest", "-test.v", "-test.run", "TestConformance/contract")
	if exit != 0 {
		t.Errorf("exit status %d\n%s", exit, out)
	}
	wantOutput(t, out, "not applicable: the plugin is not built on package storekit/record")
}

// The processes of the truncator share no records, as if each one read from a cache of its own.
func TestRecordPluginIsRecognizedWithoutTheContractTest(t *testing.T) {
	kitTest(t)
	skipUnderShort(t)
	t.Parallel()
	plugin, err := truncator()
	if err != nil {
		t.Fatal(err)
	}

	out, _ := execSuite(t, "-plugin", plugin, "-test.run", "TestConformance/claim/running")
	wantOutput(t, out, "likely cause: in the backend's methods: Read, Get or Keys misses a completed write")
}

// hangingStore is a store whose Step hangs several calls deep in its driver.
type hangingStore struct {
	recordcontract.Store
	obeysContext bool
}

func (s *hangingStore) Step(ctx context.Context, _ []string, _ []recordcontract.Range, _ recordcontract.Decide) error {
	return s.callDriver(ctx, 12)
}

func (s *hangingStore) callDriver(ctx context.Context, depth int) error {
	switch {
	case depth > 1:
		return s.callDriver(ctx, depth-1)
	case s.obeysContext:
		<-ctx.Done()
	default:
		<-time.After(10 * time.Minute)
	}
	return ctx.Err()
}

func TestHungContractCallShowsItsStack(t *testing.T) {
	kitTest(t)
	c, _ := checks.Get("contract/record")
	stack := regexp.MustCompile(`innermost last:\n.*hangingStore\)\.Step \(.*contract_test.go:\d+\)\n(.*callDriver .*\n){12}  rule:`)

	for _, obeysContext := range []bool{false, true} {
		res := runCheck(t, 1, c, func() kit.Subject {
			m := mutants.Model(store.KindLease, model.NoFault, mutants.Setting{}).(*inprocess.Memory)
			m.Contract = func(ctx context.Context) error {
				s := faulty.NewStore(faulty.None)
				return recordcontract.CheckStore(ctx, &hangingStore{Store: s, obeysContext: obeysContext}, s.Open, "run.test.")
			}
			return m
		})

		terminal, _ := render(t, res)
		if !stack.MatchString(terminal) {
			t.Errorf("obeys its context %t: want the whole stack from Step downwards, got\n%s", obeysContext, terminal)
		}
		wantOutput(t, terminal, "Store.Step hangs", "likely cause: Store.Step does not return; the stack shows where it waits\n")
	}
}
