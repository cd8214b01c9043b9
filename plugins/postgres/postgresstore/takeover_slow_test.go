package postgresstore

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// slowStandby is a schema on a server whose required standby never responds, so that a test decides
// how long a check takes.
type slowStandby struct {
	t     *testing.T
	set   settings
	admin *admin
	local *postgresBackend // its commits do not wait, as if the standby had responded immediately
}

// A standby that works but responds slowly must delay a takeover by no more than a few commits.
func TestSlowStandby(t *testing.T) {
	tier.Nightly(t, "starts its own server")
	p := startPrimary(t, "-c", "autovacuum=off", "-c", "synchronous_commit=local")
	tests := map[string]func(*testing.T, *slowStandby){
		"a check does not block another check":     testCheckBesideCheck,
		"a check does not block a takeover":        testTakeoverBesideCheck,
		"a check does not block a heartbeat":       testHeartbeatBesideCheck,
		"a check does not block trimming old runs": testTrimBesideCheck,
		"pruning waits for a check":                testPruneAwaitsCheck,
		"a check without a lock confirms nothing":  testCheckOfDeletedAttempts,
		"a confirmation counts from its arrival":   testConfirmationTime,
		"a resend needs no new check":              testResendWithoutCheck,
	}

	// Create the schemas first, because that commit always waits for the standby.
	schemas := map[string]settings{}
	for name := range tests {
		schemas[name] = settingsOn(t, p.set.url)
		open(t, schemas[name])
	}
	p.requireStandbys("absent", 0)
	awaitSynchronous(t, p.set, p.admin)

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			set := schemas[name]
			test(t, &slowStandby{t: t, set: set, local: open(t, set), admin: newAdmin(t, set)})
		})
	}
}

// startCheck starts another instance's check of the job, and returns once its commit waits. The
// returned function ends that wait.
func (s *slowStandby) startCheck(job string) (release func()) {
	s.t.Helper()
	b := open(s.t, s.set.with(s.t, map[string]string{"synchronous_commit": "on"}))
	b.standbyLag.slowSince.Store(new(time.Now().Add(-maxQuickPeriod))) // lifts the check's own timeout

	done := inBackground(func() error { return b.awaitStandbys(s.t.Context(), []string{job}) })
	release = func() {
		await.Until(s.t, "the check to end", func() bool {
			for _, pid := range unreplicatedCommits(s.admin) {
				s.admin.exec("SELECT pg_cancel_backend($1)", pid)
			}
			return len(done) > 0
		})
	}

	await.Until(s.t, "the check to wait for the standby", func() bool { return len(unreplicatedCommits(s.admin)) == 1 })
	return release
}

func inBackground(call func() error) chan error {
	done := make(chan error, 1)
	go func() { done <- call() }()
	return done
}

func (s *slowStandby) hasLockWaiter() bool {
	return get[bool](s.admin, "SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted)")
}

// expectUnblocked checks that call succeeds, without waiting for a lock, while a check of the job waits.
func (s *slowStandby) expectUnblocked(job string, call func() error) {
	s.t.Helper()
	release := s.startCheck(job)
	defer release()

	done := inBackground(call)
	await.Until(s.t, "the call to return or to wait for a lock", func() bool { return len(done) > 0 || s.hasLockWaiter() })
	if len(done) == 0 {
		s.t.Fatal("the call waits for a lock, want it to return while the check waits for the standby")
	}
	if err := <-done; err != nil {
		testerr.Fatal(s.t, err)
	}
}

// crashRun creates a run whose lease has expired, and returns the claim that takes it over.
func (s *slowStandby) crashRun() store.ClaimRequest {
	s.t.Helper()
	q := claimOf("j", time.Now().UnixMilli())
	q.Lease = time.Millisecond
	q.MaxAttempts = 3
	mustClaim(s.t, s.local, q, store.VerdictWon)
	awaitExpiry(s.t, s.admin)

	takeover := following(q, 1)
	takeover.Lease = time.Minute
	return takeover
}

func testCheckBesideCheck(t *testing.T, s *slowStandby) {
	q := s.crashRun()
	s.expectUnblocked(q.Job, func() error { return s.local.awaitStandbys(t.Context(), []string{q.Job}) })
}

func testTakeoverBesideCheck(t *testing.T, s *slowStandby) {
	q := s.crashRun()
	var answer store.ClaimAnswer
	s.expectUnblocked(q.Job, func() (err error) {
		answer, err = s.local.Claim(t.Context(), q)
		return err
	})
	if answer.Verdict != store.VerdictWon {
		t.Errorf("Verdict = %v, want won", answer.Verdict)
	}
}

func testHeartbeatBesideCheck(t *testing.T, s *slowStandby) {
	q := claimOf("j", time.Now().UnixMilli())
	won := mustClaim(t, s.local, q, store.VerdictWon)
	s.expectUnblocked(q.Job, func() error {
		_, err := s.local.Heartbeat(t.Context(), store.HeartbeatRequest{Job: q.Job, Slot: q.Slot, Token: won.Token, Lease: q.Lease})
		return err
	})
}

func testTrimBesideCheck(t *testing.T, s *slowStandby) {
	q := claimOf(addOldJobs(s.admin, 1, 1)[0], time.Now().UnixMilli())
	q.HistorySize = 1
	won := mustClaim(t, s.local, q, store.VerdictWon)
	s.expectUnblocked(q.Job, func() error {
		_, err := s.local.Finish(t.Context(), store.FinishRequest{Job: q.Job, Slot: q.Slot, Token: won.Token, Outcome: store.OutcomeSuccess})
		return err
	})
	if got := get[int](s.admin, "SELECT count(*) FROM attempt"); got != 1 {
		t.Errorf("%d attempts remain, want 1", got)
	}
}

func testPruneAwaitsCheck(t *testing.T, s *slowStandby) {
	job := addOldJobs(s.admin, 1, 2)[0]
	release := s.startCheck(job)
	defer release()

	done := inBackground(func() error {
		_, err := s.local.Prune(t.Context(), pruneOf(2*oldTime, job))
		return err
	})
	await.Until(t, "pruning to wait for the check", s.hasLockWaiter)

	release()
	if err := <-done; err != nil {
		testerr.Fatal(t, err)
	}
	if got := get[int](s.admin, "SELECT count(*) FROM attempt"); got != 0 {
		t.Errorf("%d attempts remain, want 0", got)
	}
}

// A check that locks nothing does not wait for the standby, so it must not serve other takeovers.
func testCheckOfDeletedAttempts(t *testing.T, s *slowStandby) {
	job := addOldJobs(s.admin, 1, 2)[0]
	s.checkBehind("WITH a AS (DELETE FROM attempt) DELETE FROM job", job)
	if at := s.local.standbysConfirmedAt.Load(); at != nil {
		t.Errorf("standbysConfirmedAt = %v, want nil", at)
	}
}

func testConfirmationTime(t *testing.T, s *slowStandby) {
	releasedAt := s.checkBehind("LOCK TABLE job", s.crashRun().Job)
	if at := s.local.standbysConfirmedAt.Load(); at == nil || at.Before(releasedAt) {
		t.Errorf("standbysConfirmedAt = %v, want a time after %v, when the check still waited", at, releasedAt)
	}
}

// checkBehind runs a check of the job that must wait for the statement's transaction. It returns the
// time just before that transaction's commit.
func (s *slowStandby) checkBehind(statement, job string) time.Time {
	s.t.Helper()
	s.local.standbyLag.slowSince.Store(new(time.Now().Add(-maxQuickPeriod)))
	tx := newAdmin(s.t, s.set).hold(statement)
	done := inBackground(func() error { return s.local.awaitStandbys(s.t.Context(), []string{job}) })
	await.Until(s.t, "the check to wait for the transaction", s.hasLockWaiter)

	releasedAt := time.Now()
	if err := tx.Commit(s.t.Context()); err != nil {
		testerr.Fatal(s.t, err)
	}
	if err := <-done; err != nil {
		testerr.Fatal(s.t, err)
	}
	return releasedAt
}

// If a commit takes 5 s, the check and the claim use up the timeout of 10 s, and the grant's response is lost.
func testResendWithoutCheck(t *testing.T, s *slowStandby) {
	q := s.crashRun()
	mustClaim(t, s.local, q, store.VerdictWon)
	confirmedAt := new(time.Now().Add(-5 * time.Second))
	s.local.standbysConfirmedAt.Store(confirmedAt)

	if got := mustClaim(t, s.local, q, store.VerdictWon); got.Attempt != 2 {
		t.Errorf("Attempt = %d, want 2", got.Attempt)
	}
	if s.local.standbysConfirmedAt.Load() != confirmedAt {
		t.Error("the resend checked the standbys again, want it to use the last confirmation")
	}
}
