"""A claim-only backend. See "Claim-only backends" in docs/backends/protocol.md.

Every operation runs in a transaction that holds the file's write lock, and reads the
clock while it holds that lock.
"""

from contextlib import AbstractContextManager

import store_pb2 as pb
from database import Database, now_ms
from errors import unsupported

LATE_TOLERANCE_MS = 10_000

STATUS = {
    pb.OUTCOME_SUCCESS: pb.STATUS_SUCCESS,
    pb.OUTCOME_FAILED: pb.STATUS_FAILED,
    pb.OUTCOME_INTERRUPTED: pb.STATUS_INTERRUPTED,
}


class ClaimOnlyStore:
    """One namespace of a file."""

    # Names are stored as blobs, because some SQLite functions truncate text at a NUL.
    SCHEMA = [
        """CREATE TABLE runs (
             namespace BLOB, job BLOB, slot INTEGER, claim BLOB, token INTEGER, instance BLOB,
             reason INTEGER, status INTEGER, started INTEGER, ended INTEGER, error BLOB,
             PRIMARY KEY (namespace, job, slot))""",
        "CREATE INDEX runs_by_token ON runs (namespace, job, token)",
    ]

    def __init__(self, db: Database, options: dict):
        self.db = db
        self.namespace = options["namespace"].encode()
        self.keep = options["keep"]

    def describe(self) -> pb.Description:
        return pb.Description(kind=pb.KIND_CLAIM_ONLY, memory=pb.Memory(runs=self.keep), clock=pb.CLOCK_STORE, fenced=True, history=True)

    def batch(self) -> AbstractContextManager:
        """Return the context in which the items of a call run: one transaction for all."""
        return self.db.write()

    def claim(self, c: pb.Claim) -> pb.ClaimAnswer:
        now = now_ms()
        key = (self.namespace, c.job.encode(), c.slot_ms)
        row = self.db.execute(
            "SELECT claim, instance, token, status FROM runs WHERE namespace = ? AND job = ? AND slot = ?", key
        ).fetchone()
        if row:
            claim, instance, token, status = row
            if status == pb.STATUS_RUNNING and claim == c.id and instance == c.instance.encode():
                return pb.ClaimAnswer(verdict=pb.VERDICT_WON, attempt=1, token=token, now_ms=now)  # a resent claim: repeat the grant
            return pb.ClaimAnswer(verdict=pb.VERDICT_FINISHED, status=status, now_ms=now)

        if c.after > 0:  # the claim refers to an earlier attempt, whose record has been pruned
            return pb.ClaimAnswer(verdict=pb.VERDICT_FINISHED, now_ms=now)
        if now - c.slot_ms > c.max_late_ms + LATE_TOLERANCE_MS:
            return pb.ClaimAnswer(verdict=pb.VERDICT_LATE, by_ms=now - c.slot_ms, now_ms=now)
        if c.slot_ms - now > c.max_early_ms:
            return pb.ClaimAnswer(verdict=pb.VERDICT_EARLY, by_ms=c.slot_ms - now, now_ms=now)

        (last,) = self.db.execute("SELECT max(token) FROM runs WHERE namespace = ? AND job = ?", key[:2]).fetchone()
        token = max((last or 0) + 1, now)
        self.db.execute(
            "INSERT INTO runs (namespace, job, slot, claim, token, instance, reason, status, started, ended, error)"
            " VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, 0, x'')",
            (*key, c.id, token, c.instance.encode(), c.reason, pb.STATUS_RUNNING, now),
        )

        # Keep only the job's latest grants, as many as the declared memory window.
        self.db.execute(
            "DELETE FROM runs WHERE namespace = ? AND job = ? AND token <= ("
            " SELECT token FROM runs WHERE namespace = ? AND job = ? ORDER BY token DESC LIMIT 1 OFFSET ?)",
            (*key[:2], *key[:2], self.keep),
        )
        return pb.ClaimAnswer(verdict=pb.VERDICT_WON, attempt=1, token=token, now_ms=now)

    def heartbeat(self, _: pb.Heartbeat) -> pb.HeartbeatAnswer:
        raise unsupported("a heartbeat is not supported by a claim-only backend")

    def finish(self, f: pb.Finish) -> pb.FinishAnswer:
        if f.outcome == pb.OUTCOME_RELEASED:
            raise unsupported("a handover is not supported by a claim-only backend")

        now = now_ms()
        status = STATUS[f.outcome]
        which = (self.namespace, f.job.encode(), f.slot_ms, f.token)
        where = " WHERE namespace = ? AND job = ? AND slot = ? AND token = ?"
        row = self.db.execute("SELECT status FROM runs" + where, which).fetchone()
        if row and row["status"] == pb.STATUS_RUNNING:
            text = f.error.replace("\x00", "\ufffd")[:2000].encode()
            self.db.execute("UPDATE runs SET status = ?, ended = ?, error = ?" + where, (status, now, text, *which))
            return pb.FinishAnswer(recorded=True, now_ms=now)

        # A resent finish with the same outcome counts as recorded. Any other finish does not.
        return pb.FinishAnswer(recorded=bool(row) and row["status"] == status, now_ms=now)

    def unfinished(self, _: set[str]) -> pb.UnfinishedAnswer:
        raise unsupported("a recall of unfinished runs is not supported by a claim-only backend")

    def history(self, job: str, limit: int, before: tuple[int, int]) -> pb.HistoryAnswer:
        """Return the attempts whose slot and number are less than before, newest first."""
        rows = self.db.execute(
            "SELECT slot, token, instance, reason, status, started, ended, error FROM runs"
            " WHERE namespace = ? AND job = ? AND slot < ? ORDER BY slot DESC LIMIT ?",
            (self.namespace, job.encode(), before[0], limit),
        )
        attempts = [
            pb.Attempt(
                slot_ms=slot, attempt=1, token=token, instance=instance.decode(), reason=reason,
                status=status, started_ms=started, ended_ms=ended, error=error.decode(),
            )
            for slot, token, instance, reason, status, started, ended, error in rows
        ]  # fmt: skip
        return pb.HistoryAnswer(attempts=attempts, now_ms=now_ms())
