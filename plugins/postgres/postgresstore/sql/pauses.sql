-- Pauses or resumes distinct jobs in one transaction. Returns the row of pause_v2 and the number of the
-- item, or no row for an item that it skips.
--
-- $1 namespace
-- $2 jobs
-- $3 until, for each job
-- $4 by, for each job
-- $5 why, for each job
-- $6 whether unknown jobs are created
--
-- begin_v1 locks all jobs first, in the order of every other batch. pause_v2 is called only for a locked row,
-- because it could lock or create another out of that order, and deadlock with a batch of claims. A job that
-- was pruned meanwhile is therefore skipped.
WITH settings AS MATERIALIZED (
    -- The heartbeats of the jobs that are already locked wait as long as this statement does.
    SELECT set_config('lock_timeout', '100ms', true), set_config('client_min_messages', 'warning', true)
), locked AS MATERIALIZED (
    SELECT $SCHEMA.begin_v1($1::bytea, $2::bytea[], $6::boolean) AS ids FROM settings
), item AS MATERIALIZED (
    SELECT q.*
    FROM locked, unnest(locked.ids, $2::bytea[], $3::bigint[], $4::bytea[], $5::bytea[])
        WITH ORDINALITY AS q (id, job, paused_until, paused_by, paused_why, n)
), held AS MATERIALIZED (
    SELECT *
    FROM item
    WHERE item.id IS NOT NULL AND (
        (SELECT true FROM $SCHEMA.job AS j WHERE j.id = item.id) IS NULL -- created since this statement started
        OR (SELECT true FROM $SCHEMA.job AS j WHERE j.id = item.id FOR UPDATE) -- not pruned since then
    )
)
SELECT r.*, held.n
FROM held, $SCHEMA.pause_v2($1::bytea, held.job, held.paused_until, held.paused_by, held.paused_why) AS r
UNION ALL
SELECT 0, 0, ''::bytea, ''::bytea, $NOW, item.n -- an unknown job has no pause to end
FROM item
WHERE item.id IS NULL AND NOT $6::boolean
