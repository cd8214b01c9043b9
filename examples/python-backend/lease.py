"""The rules of a lease backend. See "Lease backends" in docs/backends/protocol.md.

claim, heartbeat and finish each take a job's state, a validated request and the store's
time. They change the state in memory and return the response. They do no I/O, so they work
on any store: lease_store.py reads the state, and writes it back atomically if it changed.
A refusal changes nothing, unless it closes a run (rules 4 and 7) or clamps a lease.

All times are in milliseconds on the store's clock (R-LEASE-7).
"""

from dataclasses import dataclass

import store_pb2 as pb
from errors import invalid

LATE_TOLERANCE = 10_000
OPEN = pb.OUTCOME_UNSPECIFIED  # the outcome of an attempt that has not ended


@dataclass
class Attempt:
    """One granted execution of a run. The run's state is that of its last attempt:

                 outcome      unfinished
    held         OPEN         True        now < lease_end
    expired      OPEN         True        now >= lease_end
    released     RELEASED     True
    ended        not OPEN     False
    """

    job: str
    slot: int
    number: int  # from 1
    token: int
    claim_id: bytes
    instance: str
    reason: int
    by_hand: bool
    overlap: int
    max_attempts: int  # of the run's first claim
    counted: int  # the run's attempts up to this one, without the released ones
    started: int
    lease_end: int
    lease_length: int  # the time that was left after the grant or the last renewal
    outcome: int = OPEN
    ended: int = 0
    error: str = ""
    unfinished: bool = True  # this is the last attempt of a run that has not ended

    def lease_left(self, now: int) -> int:
        """Return the time left on the lease. The lease is live if that is not 0 (R-LEASE-2)."""
        if self.outcome != OPEN:
            return 0
        return max(0, self.lease_end - now)

    def status(self) -> int:
        statuses = {OPEN: pb.STATUS_RUNNING, pb.OUTCOME_SUCCESS: pb.STATUS_SUCCESS, pb.OUTCOME_FAILED: pb.STATUS_FAILED}
        return statuses.get(self.outcome, pb.STATUS_INTERRUPTED)

    def close(self, now: int) -> None:
        """Record the attempt as interrupted if it is open. Its run ends unless a grant follows."""
        if self.outcome == OPEN:
            self.outcome = pb.OUTCOME_INTERRUPTED
            self.ended = now
        self.unfinished = False


@dataclass
class Job:
    """The part of a job's state that one request needs."""

    # The attempts of the request's slot, and the last attempt of each unfinished run, ordered
    # by slot and number.
    attempts: list[Attempt]
    newest: int | None = None  # the highest slot ever granted; never trimmed (R-CLAIM-6)
    token: int = 0  # the last token granted; never trimmed (R-TOKEN-1)
    history_size: int = 0  # of the last grant (R-HISTORY-2)

    def last_attempt(self, slot: int) -> Attempt | None:
        return next((a for a in reversed(self.attempts) if a.slot == slot), None)

    def attempt_with_token(self, slot: int, token: int) -> Attempt | None:
        return next((a for a in self.attempts if a.slot == slot and a.token == token), None)

    def clamp_leases(self, now: int) -> None:
        """Shorten the leases that have more time left than their length, because the clock went back."""
        for a in self.attempts:
            if a.outcome == OPEN:
                a.lease_end = min(a.lease_end, now + a.lease_length)


def check_claim_id(c: pb.Claim, owner: Attempt | None) -> None:
    """Apply R-CLAIM-3. owner is the unfinished attempt, of any job, that has the claim's id."""
    if owner and (owner.job, owner.slot, owner.instance) != (c.job, c.slot_ms, c.instance):
        raise invalid("claim id", c.id.hex(), "different from the id of every other unfinished run")


def claim(job: Job, c: pb.Claim, now: int) -> pb.ClaimAnswer:
    """Apply the eight rules. The first rule that matches determines the verdict."""
    job.clamp_leases(now)
    last = job.last_attempt(c.slot_ms)

    # 1. The host resent a claim that was granted (R-CLAIM-2).
    if last and last.outcome == OPEN and last.claim_id == c.id:
        return won(last, now)

    # 2. The run has ended, even if its record was trimmed (R-CLAIM-4).
    if last and not last.unfinished:
        return pb.ClaimAnswer(verdict=pb.VERDICT_FINISHED, status=last.status())
    if not last and c.slot_ms == job.newest:
        return pb.ClaimAnswer(verdict=pb.VERDICT_FINISHED)

    # 3. The run is held (R-CLAIM-5).
    if last and last.lease_left(now) > 0:
        return running(last, now)

    # 4. A newer slot was granted (R-CLAIM-6).
    if job.newest is not None and c.slot_ms < job.newest:
        if last:
            last.close(now)
        return pb.ClaimAnswer(verdict=pb.VERDICT_SUPERSEDED, slot_ms=job.newest)

    # 5. A first attempt is outside its bounds (R-LATE-1, R-LATE-2, R-LATE-3).
    if not last and now - c.slot_ms > c.max_late_ms + LATE_TOLERANCE:
        return pb.ClaimAnswer(verdict=pb.VERDICT_LATE, by_ms=now - c.slot_ms)
    if not last and c.slot_ms - now > c.max_early_ms:
        return pb.ClaimAnswer(verdict=pb.VERDICT_EARLY, by_ms=c.slot_ms - now)

    # 6. Another run is held, and one of the two forbids an overlap (R-OVERLAP-1).
    for other in job.attempts:
        left = other.lease_left(now)
        if left > 0 and pb.OVERLAP_SKIP in (c.overlap, other.overlap):
            return pb.ClaimAnswer(verdict=pb.VERDICT_OVERLAP, slot_ms=other.slot, holder=other.instance, left_ms=left)

    # 7. The claim does not follow the last attempt (R-CLAIM-7), or no attempt is left (R-CLAIM-10).
    if c.after != (last.number if last else 0):
        return running(last, now) if last else pb.ClaimAnswer(verdict=pb.VERDICT_RUNNING)
    if last and last.counted >= last.max_attempts:
        last.close(now)
        return pb.ClaimAnswer(verdict=pb.VERDICT_EXHAUSTED, attempt=last.counted)

    # 8. The claim is granted.
    return won(grant(job, c, last, now), now)


def grant(job: Job, c: pb.Claim, last: Attempt | None, now: int) -> Attempt:
    """Add the attempt that follows last, which is None for a run's first attempt."""
    # Close the previous attempt (R-CLAIM-8), and all other runs without a live lease (R-CLAIM-9).
    for a in job.attempts:
        if a.lease_left(now) == 0:
            a.close(now)

    job.newest = c.slot_ms
    job.token = max(job.token + 1, now)  # R-TOKEN-1, R-TOKEN-2
    job.history_size = c.history_size

    attempt = Attempt(
        job=c.job,
        slot=c.slot_ms,
        number=c.after + 1,
        token=job.token,
        claim_id=c.id,
        instance=c.instance,
        reason=c.reason,
        by_hand=c.by_hand or bool(last and last.by_hand),
        overlap=c.overlap,
        max_attempts=last.max_attempts if last else c.max_attempts,
        counted=last.counted + 1 if last else 1,
        started=now,
        lease_end=now + c.lease_ms,  # R-LEASE-1
        lease_length=c.lease_ms,
    )
    job.attempts.append(attempt)  # R-CLAIM-11
    return attempt


def won(a: Attempt, now: int) -> pb.ClaimAnswer:
    return pb.ClaimAnswer(verdict=pb.VERDICT_WON, attempt=a.number, token=a.token, left_ms=a.lease_left(now))


def running(a: Attempt, now: int) -> pb.ClaimAnswer:
    return pb.ClaimAnswer(verdict=pb.VERDICT_RUNNING, attempt=a.number, holder=a.instance, left_ms=a.lease_left(now))


def heartbeat(job: Job, h: pb.Heartbeat, now: int) -> pb.HeartbeatAnswer:
    """Renew the lease of an open attempt, even if the lease has expired (R-LEASE-4)."""
    job.clamp_leases(now)
    a = job.attempt_with_token(h.slot_ms, h.token)
    if not a or a.outcome != OPEN:  # R-TOKEN-3
        return pb.HeartbeatAnswer(renewed=False)

    a.lease_end = max(a.lease_end, now + h.lease_ms)  # R-LEASE-5
    a.lease_length = a.lease_end - now
    return pb.HeartbeatAnswer(renewed=True)


def finish(job: Job, f: pb.Finish, now: int) -> pb.FinishAnswer:
    """Record the outcome of an open attempt (R-FINISH-1)."""
    job.clamp_leases(now)
    a = job.attempt_with_token(f.slot_ms, f.token)
    if not a:
        return pb.FinishAnswer(recorded=False)
    if a.outcome != OPEN:  # R-FINISH-3
        return pb.FinishAnswer(recorded=a.outcome == f.outcome)

    a.outcome = f.outcome
    a.ended = now
    a.lease_end = min(a.lease_end, now)  # R-RECALL-1 reports this time for a released run
    a.error = f.error.replace("\x00", "\ufffd")[:2000]  # R-FINISH-6

    # A released run stays unfinished, and the attempt does not count (R-FINISH-4).
    if f.outcome == pb.OUTCOME_RELEASED:
        a.counted -= 1
    else:
        a.unfinished = False
    return pb.FinishAnswer(recorded=True)
