-- claim_v2 for many jobs at once. One statement judges what most claims are: the first of
-- a slot newer than all, or one that comes after it. The rest goes to claim_v2. No two may
-- have a job or an id in common. One row per claim, in any order; o_item is its number.
--
-- Of the ways to find rows the planner has only those by index: on tables that are small
-- it would take others, and keep to them while they grow.
CREATE FUNCTION $SCHEMA.claim_v4(
    p_namespace    bytea,
    p_job          bytea[],
    p_slot         bigint[],
    p_id           bytea[],
    p_after        integer[],
    p_instance     bytea[],
    p_reason       text[],
    p_lease        bigint[],
    p_max_early    bigint[],
    p_max_late     bigint[],
    p_overlap      text[],
    p_max_attempts integer[],
    p_history      integer[],
    p_fingerprint  bytea[],
    p_schedule     bytea[],
    p_by_hand      boolean[]
) RETURNS TABLE (
    o_verdict text, o_attempt integer, o_token bigint, o_left bigint, o_holder bytea, o_slot bigint,
    o_status text, o_by bigint, o_fingerprint bytea, o_now bigint, o_misuse text, o_item integer
) LANGUAGE plpgsql SET jit = off SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_hashjoin = off SET enable_mergejoin = off AS $anarchon$
DECLARE
    ids      bigint[]  := $SCHEMA.begin_v1(p_namespace, p_job, true);
    safe     text      := current_setting('synchronous_commit');
    now_ms   bigint    := $NOW; -- after the wait for the locks
    promised boolean   := false;
    rest     integer[] := '{}';
BEGIN
    o_slot := 0; o_by := 0; o_now := now_ms; o_misuse := '';
    FOR o_item, o_verdict, o_attempt, o_token, o_left, o_holder, o_status, o_fingerprint IN
        WITH q AS MATERIALIZED (
            SELECT n, j.id AS job, j.ctid AS place, greatest(j.last_token + 1, now_ms) AS token, j.fingerprint,
                   a.attempt, a.instance AS holder, a.lease_end, a.status,
                   CASE
                       WHEN j.last_token > now_ms + 60000 -- the clock went back
                           OR j.ended > p_history[n]
                           OR (SELECT true FROM $SCHEMA.attempt AS c WHERE c.claim = p_id[n] AND c.unfinished AND octet_length(c.claim) > 0 LIMIT 1)
                       THEN ''
                       WHEN p_slot[n] > j.newest OR j.newest IS NULL THEN CASE
                           WHEN j.unfinished_from IS NULL AND p_after[n] = 0 AND (j.paused_until <= now_ms OR j.paused_by = '')
                               AND now_ms - p_slot[n] <= p_max_late[n] + 10000 AND p_slot[n] - now_ms <= p_max_early[n]
                           THEN 'won'
                           ELSE '' END
                       WHEN p_slot[n] <> j.newest OR j.history <> p_history[n] OR j.fingerprint <> p_fingerprint[n] THEN ''
                       WHEN j.unfinished_from IS NULL THEN 'finished'
                       WHEN j.unfinished_from = p_slot[n] AND a.status = 'running' AND now_ms < a.lease_end AND a.lease_end <= now_ms + a.lease THEN 'running'
                       ELSE '' END AS verdict
            FROM generate_series(1, cardinality(p_job)) AS n
            CROSS JOIN LATERAL (SELECT j.ctid, j.* FROM $SCHEMA.job AS j WHERE j.id = ids[n] OFFSET 0) AS j
            LEFT JOIN LATERAL (
                SELECT a.attempt, a.instance, a.lease, a.lease_end, a.status
                FROM $SCHEMA.attempt AS a
                WHERE a.job = j.id AND a.slot = j.newest AND j.newest = p_slot[n]
                ORDER BY a.attempt DESC
                LIMIT 1) AS a ON true
        ), granted AS (
            INSERT INTO $SCHEMA.attempt (
                job, slot, token, lease, lease_end, started_at, ended_at, attempt, max_attempts, counted,
                unfinished, handed_over, reason, overlap, status, claim, instance, error, by_hand, schedule)
            SELECT q.job, p_slot[n], q.token, p_lease[n], now_ms + p_lease[n], now_ms, 0, 1, p_max_attempts[n], 1,
                   true, false, p_reason[n], p_overlap[n], 'running', p_id[n], p_instance[n], '', p_by_hand[n], p_schedule[n]
            FROM q
            WHERE q.verdict = 'won'
        ), moved AS (
            UPDATE $SCHEMA.job AS j
            SET newest = p_slot[n], last_token = q.token, history = p_history[n], unfinished_from = p_slot[n], fingerprint = p_fingerprint[n],
                gaps = CASE -- as claim_v2 has it. Slots that repeat themselves come first, since they are cheap
                    WHEN cardinality(j.gaps) = 2 AND j.gaps[2] - j.gaps[1] = p_slot[n] - j.newest THEN ARRAY[j.newest, p_slot[n]]
                    WHEN cardinality(j.gaps) = 4 AND j.gaps[4] - j.gaps[3] = p_slot[n] - j.newest
                        AND j.gaps[2] - j.gaps[1] > p_slot[n] - j.newest AND p_slot[n] - j.gaps[2] < 4 * (j.gaps[2] - j.gaps[1])
                    THEN ARRAY[j.gaps[1], j.gaps[2], j.newest, p_slot[n]]
                    ELSE (
                        SELECT (ARRAY(
                            SELECT g.gaps[i]
                            FROM generate_subscripts(g.gaps, 1) AS i
                            CROSS JOIN LATERAL (SELECT g.gaps[i + i % 2] AS till, g.gaps[i + i % 2] - g.gaps[i + i % 2 - 1] AS width) AS w
                            WHERE w.width > 0 AND p_slot[n] - w.till < CASE w.width WHEN p_slot[n] - g.newest THEN w.width ELSE 4 * w.width END
                        ) || g.newest || p_slot[n])[:32]
                        FROM (SELECT coalesce(j.gaps, ARRAY[j.gap_from, j.gap_to, j.gap2_from, j.gap2_to]) AS gaps,
                                     coalesce(j.newest, p_slot[n] - 86400001) AS newest OFFSET 0) AS g)
                    END
            FROM q
            WHERE q.verdict = 'won' AND j.ctid = q.place
        )
        SELECT n, q.verdict,
               CASE q.verdict WHEN 'won' THEN 1 WHEN 'running' THEN q.attempt ELSE 0 END,
               CASE q.verdict WHEN 'won' THEN q.token ELSE 0 END,
               CASE q.verdict WHEN 'won' THEN p_lease[n] WHEN 'running' THEN q.lease_end - now_ms ELSE 0 END,
               CASE q.verdict WHEN 'running' THEN q.holder ELSE '' END,
               CASE q.verdict WHEN 'finished' THEN coalesce(q.status, '') ELSE '' END,
               q.fingerprint
        FROM q
    LOOP
        IF o_verdict = '' THEN
            rest := rest || o_item;
        ELSE
            promised := promised OR o_verdict = 'won';
            RETURN NEXT;
        END IF;
    END LOOP;

    IF rest <> '{}' THEN
        RETURN QUERY
        SELECT c.o_verdict, c.o_attempt, c.o_token, c.o_left, c.o_holder, c.o_slot, c.o_status, c.o_by, c.o_fingerprint, c.o_now, c.o_misuse, rest[c.n]
        FROM $SCHEMA.claim_v2(p_namespace,
            ARRAY(SELECT p_job[r] FROM unnest(rest) AS r), ARRAY(SELECT p_slot[r] FROM unnest(rest) AS r),
            ARRAY(SELECT p_id[r] FROM unnest(rest) AS r), ARRAY(SELECT p_after[r] FROM unnest(rest) AS r),
            ARRAY(SELECT p_instance[r] FROM unnest(rest) AS r), ARRAY(SELECT p_reason[r] FROM unnest(rest) AS r),
            ARRAY(SELECT p_lease[r] FROM unnest(rest) AS r), ARRAY(SELECT p_max_early[r] FROM unnest(rest) AS r),
            ARRAY(SELECT p_max_late[r] FROM unnest(rest) AS r), ARRAY(SELECT p_overlap[r] FROM unnest(rest) AS r),
            ARRAY(SELECT p_max_attempts[r] FROM unnest(rest) AS r), ARRAY(SELECT p_history[r] FROM unnest(rest) AS r),
            ARRAY(SELECT p_fingerprint[r] FROM unnest(rest) AS r), ARRAY(SELECT p_schedule[r] FROM unnest(rest) AS r),
            ARRAY(SELECT p_by_hand[r] FROM unnest(rest) AS r)
        ) WITH ORDINALITY AS c (o_verdict, o_attempt, o_token, o_left, o_holder, o_slot, o_status, o_by, o_fingerprint, o_now, o_misuse, n);
    END IF;
    -- See claim_v2, which judged the rest only.
    IF promised THEN
        PERFORM set_config('synchronous_commit', safe, true);
    ELSIF rest = '{}' THEN
        PERFORM set_config('synchronous_commit', 'off', true);
    END IF;
END
$anarchon$;
