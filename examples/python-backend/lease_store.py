"""A lease backend: the rules of lease.py, made atomic by a conditional write.

This is the file to rewrite for another store.
"""

import copy
import dataclasses
import sqlite3
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from typing import TypeVar

import lease
import store_pb2 as pb
from database import Database, now_ms
from errors import not_applied
from lease import Attempt, Job

Answer = TypeVar("Answer", pb.ClaimAnswer, pb.HeartbeatAnswer, pb.FinishAnswer)

# Statements name their columns and never replace a row, so that the columns of a later
# version are preserved (R-FORMAT-2).
COLUMNS = [field.name for field in dataclasses.fields(Attempt)]
SELECT_ATTEMPTS = f"SELECT {', '.join(COLUMNS)} FROM attempts WHERE namespace = :namespace"
UPSERT_ATTEMPT = f"""
    INSERT INTO attempts (namespace, {", ".join(COLUMNS)}) VALUES (:namespace, {", ".join(":" + c for c in COLUMNS)})
    ON CONFLICT (namespace, job, slot, number) DO UPDATE SET {", ".join(f"{c} = :{c}" for c in COLUMNS)}"""

# The conditional write. It changes no row if the job's version is no longer :version.
UPSERT_JOB = """
    INSERT INTO jobs (namespace, job, version, newest, token, history_size)
    VALUES (:namespace, :job, 1, :newest, :token, :history_size)
    ON CONFLICT DO UPDATE SET version = version + 1, newest = :newest, token = :token, history_size = :history_size
    WHERE version = :version"""

# Keeps the newest ended runs (R-HISTORY-2) and all unfinished runs (R-MEMORY-2).
TRIM = """
    DELETE FROM attempts WHERE namespace = :namespace AND job = :job AND slot IN (
        SELECT slot FROM attempts WHERE namespace = :namespace AND job = :job
        GROUP BY slot HAVING NOT max(unfinished) ORDER BY slot DESC LIMIT -1 OFFSET :history_size)"""


class LeaseStore:
    """One namespace of a file."""

    # SQLite compares text as bytes, including any NUL (R-NAME-1).
    SCHEMA = [
        """CREATE TABLE jobs (
             namespace TEXT, job TEXT, version INT, newest INT, token INT, history_size INT,
             PRIMARY KEY (namespace, job)) STRICT""",
        """CREATE TABLE attempts (
             namespace TEXT, job TEXT, slot INT, number INT, token INT, claim_id BLOB, instance TEXT,
             reason INT, by_hand INT, overlap INT, max_attempts INT, counted INT, started INT,
             lease_end INT, lease_length INT, outcome INT, ended INT, error TEXT, unfinished INT NOT NULL,
             PRIMARY KEY (namespace, job, slot, number)) STRICT""",
        "CREATE INDEX unfinished_by_job ON attempts (namespace, job, slot) WHERE unfinished",
        # A job's version does not cover the claim ids of other jobs, so this index makes the
        # second of two concurrent claims with one id fail as not applied (R-CLAIM-3).
        "CREATE UNIQUE INDEX unfinished_by_id ON attempts (namespace, claim_id) WHERE unfinished",
    ]

    def __init__(self, db: Database, options: dict):
        self.db = db
        self.namespace = options["namespace"]

    def describe(self) -> pb.Description:
        # Set writer_clock too if several machines can open your store and now_ms is not its clock.
        return pb.Description(kind=pb.KIND_LEASE, memory=pb.Memory(forever=True), clock=pb.CLOCK_STORE, fenced=True, history=True)

    def batch(self) -> AbstractContextManager:
        """Return the context in which the items of a call run: none, because each is its own step."""
        return nullcontext()

    def claim(self, c: pb.Claim) -> pb.ClaimAnswer:
        with self.db.read():
            owners = self._attempts("unfinished AND claim_id = :id", id=c.id)
        lease.check_claim_id(c, owners[0] if owners else None)

        return self._step(c.job, c.slot_ms, lambda job, now: lease.claim(job, c, now))

    def heartbeat(self, h: pb.Heartbeat) -> pb.HeartbeatAnswer:
        return self._step(h.job, h.slot_ms, lambda job, now: lease.heartbeat(job, h, now))

    def finish(self, f: pb.Finish) -> pb.FinishAnswer:
        return self._step(f.job, f.slot_ms, lambda job, now: lease.finish(job, f, now))

    def _step(self, name: str, slot: int, decide: Callable[[Job, int], Answer]) -> Answer:
        """Read, decide, and write unless another process wrote the job in between (R-CLAIM-1).

        No lock is held while deciding. The loop ends at the call's deadline, when db.read fails.
        """
        while True:
            with self.db.read():
                stored, version = self._read_job(name, slot)
                now = now_ms()  # after the state, so that no stored time is ahead of now

            job = copy.deepcopy(stored)
            answer = decide(job, now)
            answer.now_ms = now  # R-DESCRIBE-2

            # A repeated claim or finish need not write, because SQLite makes a commit durable
            # before it is visible (R-CLAIM-2, R-FINISH-3).
            if job == stored or self._write_job(name, version, stored, job):
                return answer

    def _read_job(self, name: str, slot: int | None = None) -> tuple[Job, int]:
        """Return the job's state and its version, which is 0 if the job is not stored."""
        rows = self._select("SELECT job, version, newest, token, history_size FROM jobs WHERE namespace = :namespace AND job = :job", job=name)
        if not rows:
            return Job(attempts=[]), 0

        attempts = self._attempts("job = :job AND unfinished", job=name)
        attempts += self._attempts("job = :job AND slot = :slot AND NOT unfinished", job=name, slot=slot)
        attempts.sort(key=lambda a: (a.slot, a.number))

        [row] = rows
        return Job(attempts, row["newest"], row["token"], row["history_size"]), row["version"]

    def _write_job(self, name: str, version: int, stored: Job, job: Job) -> bool:
        """Write all changes to the job atomically if it still has version, and report whether it had."""
        with self.db.write():
            written = self._execute(UPSERT_JOB, job=name, version=version, newest=job.newest, token=job.token, history_size=job.history_size)
            if written.rowcount == 0:
                return False

            for attempt in job.attempts:
                if attempt not in stored.attempts:
                    self._execute(UPSERT_ATTEMPT, **vars(attempt))

            # Only a grant or the end of a run can call for trimming, so a heartbeat need not pay for it.
            if [a.unfinished for a in job.attempts] != [a.unfinished for a in stored.attempts]:
                self._execute(TRIM, job=name, history_size=job.history_size)
        return True

    def unfinished(self, names: set[str]) -> pb.UnfinishedAnswer:
        """Return the unfinished runs of the named jobs, or else of all jobs (R-RECALL-1)."""
        with self.db.read():
            if not names:
                names = {row["job"] for row in self._select("SELECT job FROM attempts WHERE namespace = :namespace AND unfinished")}
            jobs = [self._read_job(name)[0] for name in sorted(names)]
            now = now_ms()

        for job in jobs:
            job.clamp_leases(now)

        runs = [
            pb.UnfinishedRun(
                job=a.job, slot_ms=a.slot, attempt=a.number, open=a.outcome == lease.OPEN, holder=a.instance, token=a.token,
                left_ms=a.lease_left(now), end_ms=a.lease_end, counted=a.counted, newest_ms=job.newest, by_hand=a.by_hand,
            )
            for job in jobs
            for a in job.attempts
        ]  # fmt: skip
        return pb.UnfinishedAnswer(runs=runs, now_ms=now)

    def history(self, job: str, limit: int, before: tuple[int, int]) -> pb.HistoryAnswer:
        """Return the attempts whose slot and number are less than before, newest first (R-HISTORY-1)."""
        with self.db.read():
            page = "job = :job AND (slot, number) < (:slot, :number) ORDER BY slot DESC, number DESC LIMIT :limit"
            stored = self._attempts(page, job=job, slot=before[0], number=before[1], limit=limit)
            now = now_ms()

        attempts = [
            pb.Attempt(
                slot_ms=a.slot, attempt=a.number, token=a.token, instance=a.instance, reason=a.reason, status=a.status(),
                handed_over=a.outcome == pb.OUTCOME_RELEASED, started_ms=a.started, ended_ms=a.ended, error=a.error, by_hand=a.by_hand,
            )
            for a in stored
        ]  # fmt: skip
        return pb.HistoryAnswer(attempts=attempts, now_ms=now)

    def _attempts(self, condition: str, **values: object) -> list[Attempt]:
        return [Attempt(**row) for row in self._select(f"{SELECT_ATTEMPTS} AND {condition}", **values)]

    def _select(self, query: str, **values: object) -> list[sqlite3.Row]:
        """Return the rows of a query, or fail if one is damaged (R-FORMAT-4). STRICT checks all other types."""
        rows = self._execute(query, **values).fetchall()
        for row in rows:
            if None in tuple(row):
                raise not_applied(f"a record of job {row['job']!r} in {self.db.path!r} has a NULL column; repair it, or restore the file")
        return rows

    def _execute(self, statement: str, **values: object) -> sqlite3.Cursor:
        return self.db.execute(statement, {"namespace": self.namespace, **values})  # R-NAME-2
