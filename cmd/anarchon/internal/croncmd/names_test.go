package croncmd

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/crontab"
	"github.com/anarchon-go/anarchon/core/cron"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// shJobs returns a job of the program sh for each word, with generated names in the parser's order.
// A word is an argument, optionally followed by "@HOUR" and by "=NAME".
func shJobs(words string) []crontab.Job {
	var jobs []crontab.Job
	var generated []int
	taken := map[string]bool{}
	for word := range strings.FieldsSeq(words) {
		word, name, _ := strings.Cut(word, "=")
		argument, hour, _ := strings.Cut(word, "@")
		taken[name] = true
		if name == "" {
			generated = append(generated, len(jobs))
		}
		jobs = append(jobs, crontab.Job{
			Name:             name,
			HasGeneratedName: name == "",
			Command:          "sh " + argument,
			Schedule:         cron.MustParse("0 0"+hour+" * * *", time.UTC),
		})
	}

	slices.SortStableFunc(generated, func(a, b int) int { return strings.Compare(jobs[a].Command, jobs[b].Command) })
	for number := 1; len(generated) > 0; number++ {
		if name := crontab.NumberedName("sh", number); !taken[name] {
			jobs[generated[0]].Name = name
			generated = generated[1:]
		}
	}
	return jobs
}

// shDirectory is shJobs for a directory. A word may start with "FILE/", and "!FILE" is a skipped file.
func shDirectory(words string) (dir crontab.File) {
	var files, lines []string
	for word := range strings.FieldsSeq(words) {
		if file, isSkipped := strings.CutPrefix(word, "!"); isSkipped {
			dir.Skipped = append(dir.Skipped, crontab.SkippedFile{Path: file})
		} else {
			file, line := path.Split(word)
			files = append(files, strings.TrimSuffix(file, "/"))
			lines = append(lines, line)
		}
	}

	dir.Jobs = shJobs(strings.Join(lines, " "))
	for i, file := range files {
		dir.Jobs[i].File = file
	}
	return dir
}

func joinNames(jobs []crontab.Job) string { return strings.Join(namesOnlyIn(jobs, nil), " ") }

// collidingArgument returns another argument whose command has the same digest.
func collidingArgument(argument string) string {
	want := commandDigest(crontab.Job{Command: "sh " + argument})
	for i := 0; ; i++ {
		if other := fmt.Sprint("x", i); commandDigest(crontab.Job{Command: "sh " + other}) == want {
			return other
		}
	}
}

// files lists successive versions of a crontab, separated by "|", in the notation of shDirectory.
// want lists the names of the last version's lines.
func TestNamesFollowEdits(t *testing.T) {
	for name, c := range map[string]struct{ files, want string }{
		"first start":                    {"c b", "sh:2 sh"},
		"added":                          {"b c | a b c", "sh:3 sh sh:2"},
		"removed":                        {"b c | c", "sh:2"},
		"edited":                         {"b c | z c", "sh sh:2"},
		"edited with its schedule":       {"b c | z@5 c", "sh sh:2"},
		"all edited":                     {"b c | a b c | x y z", "sh:3 sh sh:2"},
		"edited and added":               {"b@1 c@2 | a@3 z@1 c@2", "sh:3 sh sh:2"},
		"removed, later added":           {"b c | b | b d", "sh sh:3"},
		"removed, later restored":        {"b c | b | b d | c b d", "sh:2 sh sh:3"},
		"rolled back":                    {"b c | a b c | b c | a b c", "sh:3 sh sh:2"},
		"restored beside its edit":       {"b | z | b z | b", "sh:2"},
		"equal commands":                 {"b@2 b@3 | b@1 b@3 b@2", "sh:3 sh:2 sh"},
		"equal commands, one edited":     {"b@2 b@3 | b@3 b@4", "sh:2 sh"},
		"pinned":                         {"b c | b=sh c a", "sh sh:2 sh:3"},
		"pinned to another name":         {"b c | b=own c a", "own sh:2 sh:3"},
		"pinned to a neighbour's":        {"b c | b=sh:2 c", "sh:2 sh:3"},
		"unpinned":                       {"b=sh:7 c=sh | b c", "sh:7 sh"},
		"added beside a skipped file":    {"f/b g/c | e/a f/b !g", "sh:3 sh"},
		"skipped, then repaired":         {"f/b g/c | e/a f/b !g | e/a f/b g/c", "sh:3 sh sh:2"},
		"edited beside a skipped file":   {"f/b g/c | f/b !g | f/z !g | f/z g/y", "sh sh:2"},
		"copied from a skipped file":     {"f/b g/c | f/b !g h/c", "sh sh:2"},
		"moved, then skipped":            {"f/b g/c | f/b h/c | e/a f/b !h", "sh:3 sh"},
		"restored beside a skipped file": {"e/a | g/c | e/a !g", "sh:2"},
		"collision, appended":            {"a b | a b " + collidingArgument("a"), "sh sh:2 sh:3"},
		"collision, inserted":            {"a b | " + collidingArgument("b") + " a b", "sh:3 sh sh:2"},
		"collision, rolled back":         {fmt.Sprintf("a b %s | b %[1]s | %[1]s | a b %[1]s", collidingArgument("a")), "sh sh:2 sh:3"},
		"collision, another schedule":    {"a | " + collidingArgument("a") + "@1 a", "sh:2 sh"},
	} {
		var named []crontab.Job
		var memory map[string]nameMemory
		for file := range strings.SplitSeq(c.files, "|") {
			named, memory = decideNames(shDirectory(file), memory, true)
		}
		if got := joinNames(named); got != c.want {
			t.Errorf("%s (%s): got %s, want %s", name, c.files, got, c.want)
		}
	}
}

// faultyStore injects errors into the calls for control records, and counts the calls.
type faultyStore struct {
	*model.Store
	readErr, writeErr error
	beforeWrite       func() // is called once
	reads, writes     int
}

func newFaultyStore() *faultyStore { return &faultyStore{Store: model.New(model.Options{})} }

func (s *faultyStore) GetControl(ctx context.Context, req store.GetControlRequest) (store.GetControlAnswer, error) {
	s.reads++
	if s.readErr != nil {
		return store.GetControlAnswer{}, s.readErr
	}
	return s.Store.GetControl(ctx, req)
}

func (s *faultyStore) PutControl(ctx context.Context, req store.PutControlRequest) (store.PutControlAnswer, error) {
	s.writes++
	if s.writeErr != nil {
		return store.PutControlAnswer{}, s.writeErr
	}
	if f := s.beforeWrite; f != nil {
		s.beforeWrite = nil
		f()
	}
	return s.Store.PutControl(ctx, req)
}

func startKeeper(t *testing.T, s store.Store, jobs []crontab.Job) *nameKeeper {
	t.Helper()
	k := &nameKeeper{store: s, log: slog.New(slog.DiscardHandler)}
	if err := k.load(t.Context(), crontab.File{Jobs: jobs}, acceptNames); err != nil {
		t.Fatal(err)
	}
	return k
}

func reloadKeeper(t *testing.T, k *nameKeeper, words string) error {
	return k.load(t.Context(), shDirectory(words), func(named []crontab.Job) error { return cronSource{}.checkRenames(k.running, named) })
}

func wantNames(t *testing.T, when string, k *nameKeeper, want string) {
	t.Helper()
	if got := joinNames(k.running); got != want {
		t.Errorf("%s: the names are %q, want %q", when, got, want)
	}
}

// editRandomly adds, removes, replaces or moves up to three words. No word occurs twice.
func editRandomly(r *rand.Rand, file, arguments []string) []string {
	file = slices.Clone(file)
	for range 1 + r.IntN(3) {
		word := fmt.Sprint(arguments[r.IntN(len(arguments))], "@", r.IntN(3))
		i := r.IntN(len(file))
		if removes := r.IntN(3) > 0; removes && len(file) > 1 {
			if moves := r.IntN(4) == 0; moves {
				word = file[i]
			}
			file = slices.Delete(file, i, i+1)
		}

		if inserts := r.IntN(4) > 0; inserts && !slices.Contains(file, word) {
			file = slices.Insert(file, r.IntN(len(file)+1), word)
		}
	}
	return file
}

// During a rollout, three hosts restart in any order with the old or the next file. No line may have
// two names, and no two lines of a file the same name.
func TestNamesAreStableDuringRandomRollouts(t *testing.T) {
	distinct := strings.Fields("a b c d e f")
	colliding := []string{"a", "b", "c", collidingArgument("a"), collidingArgument("b")}

	for seed := range uint64(60) {
		r := rand.New(rand.NewPCG(seed, 0))
		s := newFaultyStore()
		arguments := distinct
		hasCollisions := seed%4 == 0 // an unchanged command may then be mistaken for another
		if hasCollisions {
			arguments = colliding
		}

		var hosts [3]*nameKeeper
		var files [3][]string
		start := func(host int, file []string) {
			hosts[host] = startKeeper(t, s, shJobs(strings.Join(file, " ")))
			files[host] = file
		}

		history := [][]string{{"b@0", "a@0"}}
		for host := range hosts {
			start(host, history[0])
		}

		for range 15 {
			old := files[0]
			next := editRandomly(r, old, arguments)
			if r.IntN(4) == 0 { // an earlier version is deployed again
				next = history[r.IntN(len(history))]
			}
			history = append(history, next)

			either := [][]string{old, next}
			names := map[string]string{} // of each file, and of each line, during this rollout
			check := func() {
				for host, k := range hosts {
					observed := map[string]string{fmt.Sprint(files[host]): joinNames(k.running)}
					seen := map[string]bool{}
					for i, job := range k.running {
						seen[job.Name] = true
						if !hasCollisions {
							observed[files[host][i]] = job.Name
						}
					}
					if len(seen) != len(files[host]) {
						t.Fatalf("seed %d: %v is named %s", seed, files[host], joinNames(k.running))
					}

					for what, name := range observed {
						if before, ok := names[what]; ok && before != name {
							t.Fatalf("seed %d, from %v to %v: %s is named both %s and %s", seed, old, next, what, before, name)
						}
						names[what] = name
					}
				}
			}

			check()
			for range 6 {
				host := r.IntN(len(hosts))
				if r.IntN(3) == 0 { // another host starts between this host's read and write
					s.beforeWrite = func() { start((host+1)%len(hosts), either[r.IntN(2)]) }
				}
				start(host, either[r.IntN(2)])
				s.beforeWrite = nil
				hosts[r.IntN(len(hosts))].verify(t.Context())
				check()
			}

			final := next
			if r.IntN(4) == 0 { // the rollout is rolled back
				final = old
			}
			for _, host := range r.Perm(len(hosts)) {
				start(host, final)
				check()
			}
		}
	}
}

// Each step edits or adds a line in one file. Each host then starts with some of the other files
// skipped. A known line must keep its name, and a new line must get an unused one.
func TestNamesAreStableWhileRandomFilesAreSkipped(t *testing.T) {
	for seed := range uint64(60) {
		r := rand.New(rand.NewPCG(seed, 0))
		s := newFaultyStore()
		files := [][]string{{"a"}, {"b"}, {"c"}}
		names := map[string]string{} // by command; an edit passes the name on
		var hosts [3]*nameKeeper
		for step := range 20 {
			changed := r.IntN(len(files))
			argument := fmt.Sprint("n", step)
			if step > 0 && r.IntN(2) == 0 {
				names["sh "+argument] = names["sh "+files[changed][0]]
				files[changed][0] = argument
			} else {
				files[changed] = append(files[changed], argument)
			}

			for _, host := range r.Perm(len(hosts)) {
				words := "!broken"
				for i, lines := range files {
					if step > 0 && i != changed && r.IntN(2) == 0 {
						words += fmt.Sprint(" !f", i)
						continue
					}
					for _, line := range lines {
						words += fmt.Sprint(" f", i, "/", line)
					}
				}

				hosts[host] = &nameKeeper{store: s, log: slog.New(slog.DiscardHandler)}
				if err := hosts[host].load(t.Context(), shDirectory(words), acceptNames); err != nil {
					t.Fatal(err)
				}

				for _, job := range hosts[host].running {
					want, isKnown := names[job.Command]
					if isKnown && job.Name != want {
						t.Fatalf("seed %d, %s: %q is named %s, want %s", seed, words, job.Command, job.Name, want)
					}
					taken := slices.Collect(maps.Values(names))
					if !isKnown && slices.Contains(taken, job.Name) {
						t.Fatalf("seed %d, %s: the new %q is named %s, want none of %v", seed, words, job.Command, job.Name, names)
					}
					names[job.Command] = job.Name
				}

				if k := hosts[r.IntN(len(hosts))]; k != nil && k.verify(t.Context()) {
					t.Fatalf("seed %d, %s: the jobs of a running host were renamed", seed, words)
				}
			}
		}
	}
}

func TestNamesOfSimultaneousFirstStartsAgree(t *testing.T) {
	s := newFaultyStore()
	s.beforeWrite = func() { wantNames(t, "the winner", startKeeper(t, s, shJobs("b c")), "sh sh:2") }
	wantNames(t, "the loser", startKeeper(t, s, shJobs("a b c")), "sh:3 sh sh:2")
}

func TestNamesWaitForUnavailableStore(t *testing.T) {
	s := newFaultyStore()
	running := startKeeper(t, s, shJobs("b c"))

	s.readErr = store.ErrUnavailable
	started := startKeeper(t, s, shJobs("a b c d=own"))
	started.verify(t.Context())
	wantNames(t, "a start during the outage", started, "own")

	if err := reloadKeeper(t, running, "a b c d=own"); err != nil {
		t.Fatal(err)
	}
	wantNames(t, "a reload during the outage", running, "sh sh:2 own")

	s.readErr = nil
	for _, k := range []*nameKeeper{started, running} {
		if !k.isPending {
			t.Error("isPending = false after the outage, want true until verify")
		}
		if !k.verify(t.Context()) {
			t.Error("the names were not read when the store returned")
		}
		if k.isPending {
			t.Error("isPending = true after verify, want false")
		}
		wantNames(t, "after the outage", k, "sh:3 sh sh:2 own")
	}
}

func TestNamesWithoutUsableControlRecords(t *testing.T) {
	for name, s := range map[string]*faultyStore{
		"unsupported": {readErr: store.ErrUnsupported},
		"unreadable":  {readErr: store.ErrInvalid},
		"unwritable":  {writeErr: store.ErrNotApplied},
	} {
		s.Store = model.New(model.Options{})
		k := startKeeper(t, s, shJobs("c b"))
		if err := reloadKeeper(t, k, "c b a"); err == nil {
			t.Errorf("%s: a reload that shifts the names was accepted", name)
		}
		k.verify(t.Context())
		wantNames(t, name, k, "sh:2 sh")

		s.readErr = nil
		s.writeErr = nil
		k.verify(t.Context())
		wantNames(t, name+", then repaired", startKeeper(t, s, shJobs("c b a")), "sh:2 sh sh:3")
	}
}

func TestNamesAfterDataLoss(t *testing.T) {
	s := newFaultyStore()
	startKeeper(t, s, shJobs("b c"))
	k := startKeeper(t, s, shJobs("a b c"))
	s.Store = model.New(model.Options{})
	k.verify(t.Context())
	wantNames(t, "a start after the records were restored", startKeeper(t, s, shJobs("a b c")), "sh:3 sh sh:2")

	s.Store = model.New(model.Options{})
	first := startKeeper(t, s, shJobs("a b c"))
	k.verify(t.Context())
	wantNames(t, "another host wrote first", k, joinNames(first.running))
}

func TestNamesRecordKeepsUnknownFields(t *testing.T) {
	for stored, want := range map[string]string{`{"digest":"aa","new":[1]}`: `{"digest":"bb","new":[1]}`, `[]`: `{"digest":"bb"}`} {
		if got, _ := updateRecord(store.ControlRecord{Value: stored}, commandRecord{"bb"}); got.Value != want {
			t.Errorf("%s became %s, want %s", stored, got.Value, want)
		}
	}

	for _, damaged := range []string{`[]`, `{"versions":["ab"]}`, `{"versions":["aabbcc1 ddeeff1"]}`} {
		if m := decodeNames(damaged); m.versions != nil {
			t.Errorf("%s decodes to %v", damaged, m)
		}
	}
}

func TestNamesOfLargeFileNeedFewCalls(t *testing.T) {
	var words string
	for i := range 1000 {
		words += fmt.Sprint(" task", i)
	}

	s := newFaultyStore()
	want := joinNames(startKeeper(t, s, shJobs(words)).running)
	for i := range 10 {
		words = fmt.Sprint("added", i, " ", words)
		want = fmt.Sprint("sh:", 1001+i, " ", want)
		s.reads = 0
		s.writes = 0

		k := startKeeper(t, s, shJobs(words))
		k.verify(t.Context())
		if got := joinNames(k.running); got != want {
			t.Fatalf("edit %d: the names are %.80s, want %.80s", i, got, want)
		}
		if s.reads != 2 || s.writes != 1 {
			t.Fatalf("edit %d: %d reads and %d writes, want 2 and 1", i, s.reads, s.writes)
		}
	}
}

func TestNameConflictIsLoggedOnceAndEnds(t *testing.T) {
	s := newFaultyStore()
	now := time.Now()
	var logs [3]bytes.Buffer
	var daemons [3]conflictDetector
	for i := range daemons {
		daemons[i] = conflictDetector{store: s, log: slog.New(slog.NewTextHandler(&logs[i], nil))}
	}

	// run checks for the duration d, with one file for each daemon.
	run := func(d time.Duration, files ...string) {
		for end := now.Add(d); now.Before(end); now = now.Add(nameCheckInterval) {
			for i, file := range files {
				daemons[i].check(t.Context(), shJobs(file), now)
			}
		}
	}
	type logged struct{ conflicts, ends int }
	wantLogged := func(want logged) {
		t.Helper()
		for i := range logs {
			log := logs[i].String()
			got := logged{conflicts: strings.Count(log, "level=ERROR"), ends: strings.Count(log, "has ended")}
			if got != want {
				t.Fatalf("daemon %d has logged %+v, want %+v:\n%s", i, got, want, log)
			}
		}
	}

	run(time.Hour, "a", "a", "a")
	wantLogged(logged{})
	if s.writes != 1 {
		t.Errorf("daemons that agree wrote %d times, want once", s.writes)
	}

	// A rollout that ends before conflictAfter is not a conflict.
	run(4*time.Minute, "a", "a", "b")
	wantLogged(logged{})
	run(time.Hour, "b", "b", "b")
	wantLogged(logged{})

	// A lasting disagreement is logged once, and so is its end.
	run(time.Hour, "b", "b", "c")
	wantLogged(logged{conflicts: 1})
	for _, want := range []string{"jobs=sh ", "-namespace NAME", "name=NAME"} {
		if log := logs[0].String(); !strings.Contains(log, want) {
			t.Errorf("the error lacks %q: %s", want, log)
		}
	}

	run(time.Hour, "b", "b", "b")
	wantLogged(logged{conflicts: 1, ends: 1})
}
