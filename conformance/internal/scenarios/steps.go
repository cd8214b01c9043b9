package scenarios

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

// This file holds the steps of scripts. The package comment explains lanes and roles.

// start starts instances concurrently and waits until they are ready.
func start(lanes ...string) Step {
	return Step{Says: "start " + strings.Join(lanes, ", "), Do: func(p *Play) error {
		for _, lane := range lanes {
			if err := p.start(lane); err != nil {
				return err
			}
		}

		for _, lane := range lanes {
			h := p.hosts[lane]
			isReady := func(l hostprog.Line) bool { return l.What == "ready" && l.Instance == h.name() }
			if _, err := p.await(2*stepTimeout, h.Gone, isReady); err != nil {
				return fmt.Errorf("%s is not ready: %w; its log:\n%s", h.name(), err, h.Log)
			}
		}
		return nil
	}}
}

// startBefore is like start, and fails with errTooSlow unless the instances are ready before time
// zero.
func startBefore(lanes ...string) Step { return startEarly(0, lanes...) }

// startEarly is like startBefore, for instances that must be ready the given duration before time
// zero.
func startEarly(by time.Duration, lanes ...string) Step {
	s := start(lanes...)
	return Step{Says: s.Says, Do: func(p *Play) error {
		if err := s.Do(p); err != nil {
			return fmt.Errorf("%w: the instances are not up: %w", errTooSlow, err)
		}
		if time.Until(p.rec.Zero.Add(-by)) < 300*time.Millisecond {
			return fmt.Errorf("%w: the instances were not up in time", errTooSlow)
		}
		return nil
	}}
}

// await waits for a matching event, which may already have happened. The timeout is generous and
// only ends a play that hangs.
func await(description string, match func(*Play, hostprog.Line) bool) Step {
	return Step{Says: "wait until " + description, Do: func(p *Play) error {
		var longest time.Duration
		for _, j := range p.rec.Jobs {
			longest = max(longest, j.Takes)
		}
		within := max(time.Until(p.rec.Zero), 0) + clockSkew + p.rec.Timing.takeoverWait() + longest + 2*stepTimeout

		_, err := p.await(within, nil, func(l hostprog.Line) bool { return match(p, l) })
		return err
	}}
}

// awaitTimes waits for n matching events.
func awaitTimes(n int, description string, match func(hostprog.Line) bool) Step {
	return await(description, func(_ *Play, l hostprog.Line) bool {
		if match(l) {
			n--
		}
		return n == 0
	})
}

// awaitRun waits until an attempt of a job starts, and assigns the role to the instance that runs
// it.
func awaitRun(job string, attempt int, role string) Step {
	description := fmt.Sprintf("attempt %d of %s starts, and call its instance the %s", attempt, job, role)
	return await(description, func(p *Play, l hostprog.Line) bool {
		begins := l.What == "started" && l.Job == job && l.Attempt == attempt
		if begins {
			p.rec.Roles[role] = l.Instance
		}
		return begins
	})
}

// assignOther assigns role to a live instance other than the one whose role is than.
func assignOther(role, than string) Step {
	return Step{Says: "the " + role + " is any instance other than the " + than, Do: func(p *Play) error {
		for _, h := range p.alive() {
			if h.name() != p.rec.Roles[than] {
				p.rec.Roles[role] = h.name()
				return nil
			}
		}
		return fmt.Errorf("no instance other than the %s is up", than)
	}}
}

// awaitLine waits until the instance with the role, or any instance if role is empty, emits the
// event what for the job.
func awaitLine(role, what, job string) Step {
	description := fmt.Sprintf("%s emits %q for %s", cmp.Or(role, "an instance"), what, job)
	return await(description, func(p *Play, l hostprog.Line) bool {
		hasRole := role == "" || l.Instance == p.rec.Roles[role]
		return l.What == what && l.Job == job && hasRole
	})
}

// awaitRenewed waits until the job's lease has been renewed the given number of times. The holder's
// plugin is idle right after a renewal, so it can be frozen without holding a lock that would block
// the other instances.
func awaitRenewed(job string, times int) Step {
	return awaitTimes(times, fmt.Sprintf("the lease of %s was renewed %d times", job, times), func(l hostprog.Line) bool {
		return l.What == "heartbeat" && l.Job == job && l.Answer == "renewed"
	})
}

// awaitRefused waits until the store rejects the token of the instance with the role. It also
// accepts the event "unrecorded", because an instance whose handler has returned may abandon its
// finish before the store is reachable again.
func awaitRefused(role, job string) Step {
	return await("the store refuses the token of the "+role, func(p *Play, l hostprog.Line) bool {
		if l.Job != job || l.Instance != p.rec.Roles[role] {
			return false
		}

		sendsToken := l.What == "heartbeat" || l.What == "finish"
		refused := sendsToken && l.Answer == "lost"
		return refused || l.What == "unrecorded"
	})
}

// awaitRecorded waits until the store records a success of the job. A successful handler of a lost
// attempt does not count.
func awaitRecorded(job string) Step {
	return await("the store has recorded a success of "+job, func(_ *Play, l hostprog.Line) bool {
		isRecordedFinish := l.What == "finish" && l.Answer == "recorded"
		return l.Job == job && isRecordedFinish && l.Reason == store.OutcomeSuccess.String()
	})
}

// awaitSlot waits until any instance emits the event what for a slot, given as an offset such as
// "+9s" or as lastSlot.
func awaitSlot(what, job, slot string) Step {
	return await(fmt.Sprintf("%s of %s %s", slot, job, what), func(p *Play, l hostprog.Line) bool {
		return l.What == what && l.Job == job && p.rec.slot(l.Slot) == p.rec.expandLastSlot(job, slot)
	})
}

func after(d time.Duration) Step {
	return Step{Says: fmt.Sprintf("wait %v", d), Do: func(p *Play) error { return p.sleep(time.Now().Add(d)) }}
}

// at waits until d after time zero.
func at(d time.Duration) Step {
	return Step{Says: fmt.Sprintf("wait until %+gs", d.Seconds()), Do: func(p *Play) error { return p.sleep(p.rec.Zero.Add(d)) }}
}

// requireBefore fails with errTooSlow if the play reaches this step later than the given offset
// from time zero.
func requireBefore(than time.Duration) Step {
	return Step{Says: fmt.Sprintf("check that the time is before %+gs", than.Seconds()), Do: func(p *Play) error {
		if late := time.Since(p.rec.Zero.Add(than)); late > 0 {
			return fmt.Errorf("%w: the step was reached %v too late", errTooSlow, late)
		}
		return nil
	}}
}

// onRole returns a step that applies do to the instance with the role. role may also be a lane
// name.
func onRole(description, role string, do func(*Play, *host) error) Step {
	return Step{Says: description + " the " + role, Do: func(p *Play) error {
		h := p.hosts[laneOf(cmp.Or(p.rec.Roles[role], role))]
		if h == nil {
			return fmt.Errorf("no instance has the role %s", role)
		}
		return do(p, h)
	}}
}

func kill(role string) Step   { return onRole("kill -9", role, (*Play).kill) }
func freeze(role string) Step { return onRole("freeze (SIGSTOP)", role, (*Play).freeze) }
func thaw(role string) Step   { return onRole("thaw (SIGCONT)", role, (*Play).thaw) }
func stop(role string) Step   { return onRole("stop (SIGTERM)", role, (*Play).stop) }

func awaitRoleExit(role string) Step {
	return onRole("wait for the end of", role, func(p *Play, h *host) error { return awaitExit(p.rec.Timing.Stop+stepTimeout, h) })
}

func restart(role string) Step {
	return onRole("start again", role, func(p *Play, h *host) error {
		err := start(h.lane).Do(p)
		p.rec.Roles[role] = p.hosts[h.lane].name()
		return err
	})
}

func killAll() Step { return Step{Says: "kill -9 all", Do: (*Play).killAll} }
func stopAll() Step { return Step{Says: "stop all (SIGTERM)", Do: (*Play).stopAll} }

// killPlugin kills the plugin of the instance of a role.
func killPlugin(role string) Step {
	return onRole("kill -9 the plugin of", role, func(p *Play, h *host) error {
		pid := p.pluginOf(h)
		if pid == 0 {
			return fmt.Errorf("the plugin process of %s is unknown", h.name())
		}

		p.recordAct(h.lane, "kill -9 plugin")
		return syscall.Kill(pid, syscall.SIGKILL)
	})
}

func cut(role string) Step {
	return onRole("cut off from the store", role, func(p *Play, h *host) error {
		p.recordAct(h.lane, "cut")
		p.proxies[h.lane].Stall()
		return nil
	})
}

func restoreLink(role string) Step {
	return onRole("restore the link of", role, func(p *Play, h *host) error {
		p.recordAct(h.lane, "mended")
		p.proxies[h.lane].Mend()
		return nil
	})
}

func storeDown() Step {
	return Step{Says: "kill -9 the store", Do: func(p *Play) error {
		p.recordAct("store", "down")
		p.storeKills.killed.Add(1)
		return p.stage.server.Kill(p.ctx)
	}}
}

func storeUp() Step {
	return Step{Says: "start the store again", Do: func(p *Play) error {
		err := p.stage.server.Again(p.ctx)
		p.recordAct("store", "up")
		p.storeKills.restarted.Store(p.storeKills.killed.Load())
		return err
	}}
}

// staleFinish sends a finish with the token of an attempt that was taken over.
func staleFinish(job string, attempt int, probe string) Step {
	description := fmt.Sprintf("a finish with the token of attempt %d is sent", attempt)
	return Step{Says: description, Kind: store.KindLease, Do: func(p *Play) error {
		l, err := p.await(stepTimeout, nil, func(l hostprog.Line) bool {
			isGrant := l.What == "claim" && l.Answer == "won"
			return isGrant && l.Job == job && l.Attempt == attempt
		})
		if err != nil {
			return err
		}

		req := store.FinishRequest{Job: job, Slot: l.Slot, Token: store.Token(l.Token), Outcome: store.OutcomeSuccess}
		return p.retryCall(func(ctx context.Context) error {
			ans, err := p.probe.Finish(ctx, req)
			p.rec.Probes[probe] = pick(ans.Recorded, "recorded", "lost")
			return err
		})
	}}
}

// countAttempts stores, under the name probe, the attempt number of the only unfinished run and
// how many attempts count towards MaxAttempts.
func countAttempts(probe string) Step {
	return Step{Says: "query the store for the number of counted attempts", Kind: store.KindLease, Do: func(p *Play) error {
		runs, err := p.unfinished()
		for _, r := range runs {
			p.rec.Probes[probe] = fmt.Sprintf("attempt %d, %d counted", r.Attempt, r.Counted)
		}
		return err
	}}
}

// on restricts steps to one kind of backend.
func on(k store.Kind, steps ...Step) []Step {
	for i := range steps {
		steps[i].Kind = k
	}
	return steps
}

// script flattens its parts, each of which is a Step or a []Step.
func script(parts ...any) []Step {
	var steps []Step
	for _, p := range parts {
		switch p := p.(type) {
		case Step:
			steps = append(steps, p)
		case []Step:
			steps = append(steps, p...)
		default:
			panic(fmt.Sprintf("a scenario script must contain only steps, but contains a %T", p))
		}
	}
	return steps
}

func pick[T any](yes bool, a, b T) T {
	if yes {
		return a
	}
	return b
}
