-- The fast path: records in one statement the ends of runs that are their job's only unfinished
-- run. The finishes must have distinct jobs and include no hand-over. A finish that gets no row
-- changed nothing and must go to finish_v1. As there, o_recorded is null if begin_v1 has not locked the
-- job's row.
CREATE OR REPLACE FUNCTION $SCHEMA.finish_v5(p_namespace bytea, p_job bytea[], p_slot bigint[], p_token bigint[], p_status text[], p_error bytea[])
RETURNS TABLE (o_recorded boolean, o_now bigint, o_item integer)
LANGUAGE plpgsql SET jit = off SET plan_cache_mode = force_generic_plan
SET enable_seqscan = off SET enable_bitmapscan = off SET enable_hashjoin = off SET enable_mergejoin = off AS $anarchon$
DECLARE
    ids    bigint[] := $SCHEMA.begin_v1(p_namespace, p_job, false);
    now_ms bigint   := $NOW;
BEGIN
    RETURN QUERY
    -- q has one row per finish to record: n is its number, and place and attempt are the addresses
    -- of its rows. If the history is full, victim is the oldest slot, which makes room.
    WITH q AS MATERIALIZED (
        SELECT n, j.id AS job, j.ctid AS place, a.ctid AS attempt, CASE WHEN j.ended = j.history THEN ( -- as in trim_v1
                   SELECT o.slot FROM $SCHEMA.attempt AS o WHERE o.job = j.id AND o.slot >= j.oldest ORDER BY o.slot LIMIT 1) END AS victim
        FROM generate_series(1, cardinality(p_job)) AS n
        CROSS JOIN LATERAL (
            SELECT j.ctid, j.id, j.ended, j.history, j.oldest FROM $SCHEMA.job AS j
            WHERE j.id = ids[n] AND j.newest = p_slot[n] AND j.unfinished_from = p_slot[n]
              -- The clock has not gone back by over a minute (60000 ms), and the history is not too long.
              AND j.last_token <= now_ms + 60000 AND j.ended <= j.history
            OFFSET 0) AS j
        CROSS JOIN LATERAL (
            SELECT a.ctid FROM $SCHEMA.attempt AS a
            WHERE a.job = j.id AND a.slot = p_slot[n] AND a.token = p_token[n] AND a.status = 'running' AND a.lease_end <= now_ms + a.lease
            OFFSET 0) AS a
    ), trimmed AS (
        DELETE FROM $SCHEMA.attempt AS a
        USING q
        WHERE a.job = q.job AND a.slot = q.victim
    ), recorded AS (
        UPDATE $SCHEMA.attempt AS a
        SET status = p_status[n], ended_at = now_ms, error = p_error[n], unfinished = false
        FROM q
        WHERE a.ctid = q.attempt
    ), ended AS (
        UPDATE $SCHEMA.job AS j
        SET ended = least(j.ended + 1, j.history), unfinished_from = NULL, oldest = coalesce(q.victim + 1, least(j.oldest, p_slot[n]))
        FROM q
        WHERE j.ctid = q.place
    )
    SELECT true, now_ms, n FROM q;

    IF NOT FOUND THEN -- see claim_v2
        PERFORM set_config('synchronous_commit', 'off', true);
    END IF;

    IF 0 > ANY (ids) THEN
        RETURN QUERY SELECT NULL::boolean, now_ms, n FROM unnest(array_positions(ids, -1::bigint)) AS n;
    END IF;
END
$anarchon$;
