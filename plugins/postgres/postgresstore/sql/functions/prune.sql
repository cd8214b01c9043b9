-- Deletes jobs with their attempts and control records. p_keys, p_values and p_versions describe
-- each job's record; the version is 0 for none.
--
-- To keep the transaction short, the function handles only as many of the first jobs as have 5000
-- runs in total, but at least one. o_kept has a store.KeepReason for each of these jobs, and is
-- empty if p_before is in the future.
--
-- Jobs are locked as in every other call, and then records in the order of put_control_v6, which
-- locks no job. So a prune cannot deadlock.
CREATE OR REPLACE FUNCTION $SCHEMA.prune_v7(
    p_namespace bytea, p_before bigint, p_job bytea[], p_keys bytea[], p_values bytea[], p_versions bigint[],
    OUT o_kept integer[], OUT o_now bigint)
LANGUAGE plpgsql SET jit = off SET plan_cache_mode = force_generic_plan
SET enable_seqscan = off SET enable_hashjoin = off SET enable_mergejoin = off AS $anarchon$
DECLARE
    max_runs CONSTANT integer := 5000;

    handled  integer;
    ids      bigint[];
    victims  bigint[];
    keys     bytea[] := '{}'; -- the records to delete
    filtered text; -- the table in which rows remain
    r        record;
    stored   record;
BEGIN
    -- Restoring an earlier backup leaves this function in place, beside a begin_v1 that would lose a
    -- concurrent pause.
    IF (SELECT m.value::integer FROM $SCHEMA.meta AS m WHERE m.key = 'revision') < 7 THEN
        RAISE EXCEPTION 'anarchon: prune_v7 needs revision 7 of the schema' USING ERRCODE = 'undefined_function';
    END IF;
    IF NOT (has_table_privilege('$SCHEMA.job', 'DELETE') AND has_table_privilege('$SCHEMA.control_record', 'DELETE')) THEN
        RAISE EXCEPTION 'anarchon: role % cannot prune jobs: have the schema''s owner run GRANT DELETE ON $SCHEMA.job, $SCHEMA.control_record TO %',
            quote_ident(current_user), quote_ident(current_user) USING ERRCODE = 'ZA002';
    END IF;

    SELECT greatest(1, count(*)) INTO handled
    FROM (SELECT sum((SELECT j.ended FROM $SCHEMA.job AS j WHERE j.namespace = p_namespace AND j.name = q.name)) OVER (ORDER BY q.n) AS runs
          FROM unnest(p_job) WITH ORDINALITY AS q (name, n)) AS total
    WHERE coalesce(total.runs, 0) <= max_runs;

    ids := $SCHEMA.begin_v1(p_namespace, p_job[:handled], false);
    o_now := $NOW;
    IF p_before > o_now THEN
        o_kept := '{}';
        RETURN;
    END IF;

    o_kept := ARRAY(
        SELECT coalesce((
            SELECT CASE -- as in rules.Job.Keep
                WHEN j.unfinished_from IS NOT NULL THEN 1
                WHEN j.paused_by <> '' AND o_now < j.paused_until THEN 2
                WHEN j.newest >= p_before OR j.last_token >= p_before THEN 3 END
            FROM $SCHEMA.job AS j
            WHERE j.id = q.id), 0)
        FROM unnest(ids) WITH ORDINALITY AS q (id, n)
        ORDER BY q.n);

    FOR r IN
        SELECT * FROM unnest(p_keys, p_values, p_versions) WITH ORDINALITY AS q (key, value, version, n)
        WHERE q.version > 0 AND o_kept[q.n] = 0
        ORDER BY q.key
    LOOP
        SELECT c.version, c.value INTO stored
        FROM $SCHEMA.control_record AS c
        WHERE c.namespace = p_namespace AND c.key = r.key
        FOR UPDATE;
        IF NOT FOUND THEN
            NULL;
        ELSIF stored.version = r.version AND stored.value = r.value THEN
            keys := keys || r.key;
        ELSE
            o_kept[r.n] := 4;
        END IF;
    END LOOP;
    victims := ARRAY(SELECT q.id FROM unnest(ids, o_kept) AS q (id, kept) WHERE q.kept = 0 AND q.id IS NOT NULL);

    -- Row-level security skips rows without an error, so check that they are gone. The attempts go
    -- first, because their policy may depend on the job's row.
    DELETE FROM $SCHEMA.attempt AS a WHERE a.job = ANY (victims);
    IF EXISTS (SELECT FROM $SCHEMA.attempt AS a WHERE a.job = ANY (victims)) THEN
        filtered := 'attempt';
    END IF;
    DELETE FROM $SCHEMA.job AS j WHERE j.id = ANY (victims);
    IF EXISTS (SELECT FROM $SCHEMA.job AS j WHERE j.id = ANY (victims)) THEN
        filtered := 'job';
    END IF;
    FOR i IN 1 .. cardinality(keys) LOOP -- with ANY, a server older than 17 might scan the namespace
        DELETE FROM $SCHEMA.control_record AS c WHERE c.namespace = p_namespace AND c.key = keys[i];
        IF NOT FOUND THEN
            filtered := 'control_record';
        END IF;
    END LOOP;
    IF filtered IS NOT NULL THEN
        RAISE EXCEPTION 'anarchon: role % cannot prune jobs, because row-level security or a trigger on table % prevents the deletion: have the schema''s owner run CREATE POLICY anarchon_prune ON $SCHEMA.% FOR DELETE TO % USING (true), or change the restrictive policy or the trigger',
            quote_ident(current_user), filtered, filtered, quote_ident(current_user) USING ERRCODE = 'ZA002';
    END IF;
END
$anarchon$;
