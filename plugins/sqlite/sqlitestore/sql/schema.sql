-- Format 1. Names are blobs, so that they are compared byte by byte regardless of the
-- file's encoding. Times are Unix milliseconds of the store's clock, and durations are
-- milliseconds. Later versions may add columns and tables, which older versions preserve.
-- SQLite stores CREATE statements verbatim, including the comments inside them.

CREATE TABLE anarchon_meta (
    key   TEXT PRIMARY KEY,
    value TEXT NOT NULL
) STRICT, WITHOUT ROWID;

-- One row per job that has been granted a claim. Only a prune deletes rows, because the
-- column newest is what prevents a slot from being granted twice.
CREATE TABLE anarchon_job (
    id          INTEGER PRIMARY KEY,
    namespace   BLOB    NOT NULL,
    name        BLOB    NOT NULL,
    newest      INTEGER NOT NULL,  -- the highest slot ever granted
    last_token  INTEGER NOT NULL,  -- the last fencing token handed out
    history     INTEGER NOT NULL,  -- runs to keep, as the last claim asked
    ended       INTEGER NOT NULL,  -- ended runs that are kept
    fingerprint BLOB    NOT NULL,  -- of the schedule, as the last claim said
    UNIQUE (namespace, name)
) STRICT;

-- One row per granted attempt. The row of a run's last attempt holds the run's state:
-- unfinished = 1 means that the run is running or has been handed over.
CREATE TABLE anarchon_attempt (
    job          INTEGER NOT NULL REFERENCES anarchon_job (id),
    slot         INTEGER NOT NULL,
    attempt      INTEGER NOT NULL,
    token        INTEGER NOT NULL,
    claim        BLOB    NOT NULL,  -- the claim id, 16 bytes
    instance     BLOB    NOT NULL,
    reason       TEXT    NOT NULL,
    overlap      TEXT    NOT NULL,
    lease        INTEGER NOT NULL,  -- length, as the holder asked
    lease_end    INTEGER NOT NULL,
    max_attempts INTEGER NOT NULL,  -- as the run's first claim asked
    counted      INTEGER NOT NULL,  -- attempts of the run that count, with this one
    unfinished   INTEGER NOT NULL,  -- 0 or 1
    status       TEXT    NOT NULL,
    handed_over  INTEGER NOT NULL,  -- 0 or 1
    started_at   INTEGER NOT NULL,
    ended_at     INTEGER NOT NULL,  -- 0 while running
    error        TEXT    NOT NULL,
    PRIMARY KEY (job, slot, attempt)
) STRICT, WITHOUT ROWID;

CREATE INDEX anarchon_unfinished ON anarchon_attempt (job, slot) WHERE unfinished = 1;

-- Finds a claim id among the last attempts of unfinished runs.
CREATE INDEX anarchon_claim ON anarchon_attempt (claim) WHERE unfinished = 1;

INSERT INTO anarchon_meta (key, value) VALUES ('format', '1');
