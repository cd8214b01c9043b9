-- Begins a step on the jobs of a batch: locks their rows, in the order of their names
-- in every batch of every verb, so that batches can't block each other in a
-- circle, and returns their ids in the order of p_names. With p_make a job
-- that is not known is made; without it, its id is null.
--
-- Rows are made before any is locked: who waits for another's new row holds no
-- lock yet.
--
-- Here and in the other functions subqueries stand where joins would do: without
-- statistics, on new tables or just when they grow, the planner joins in an order
-- that walks all jobs or all of a job's attempts.
CREATE OR REPLACE FUNCTION $SCHEMA.begin_v1(p_namespace bytea, p_names bytea[], p_make boolean) RETURNS bigint[]
LANGUAGE plpgsql AS $anarchon$
DECLARE
    ids bigint[];
BEGIN
    -- After the wait for a lock each statement must see what was committed
    -- meanwhile. Under any other isolation it would see the past, or fail.
    IF current_setting('transaction_isolation') <> 'read committed' THEN
        RAISE EXCEPTION 'anarchon: the transaction is %; it must be read committed', current_setting('transaction_isolation')
            USING ERRCODE = 'ZA001';
    END IF;
    -- What is answered must outlast a crash of the server.
    IF current_setting('synchronous_commit') = 'off' THEN
        PERFORM set_config('synchronous_commit', 'on', true);
    END IF;

    ids := (SELECT array_agg((SELECT j.id FROM $SCHEMA.job AS j WHERE j.namespace = p_namespace AND j.name = q.name) ORDER BY q.n)
            FROM unnest(p_names) WITH ORDINALITY AS q (name, n));
    IF p_make AND array_position(ids, NULL) IS NOT NULL THEN
        INSERT INTO $SCHEMA.job (namespace, name)
        SELECT DISTINCT p_namespace, q.name
        FROM unnest(p_names) WITH ORDINALITY AS q (name, n)
        WHERE ids[q.n] IS NULL
        ORDER BY q.name
        ON CONFLICT DO NOTHING;

        ids := (SELECT array_agg((SELECT j.id FROM $SCHEMA.job AS j WHERE j.namespace = p_namespace AND j.name = q.name) ORDER BY q.n)
                FROM unnest(p_names) WITH ORDINALITY AS q (name, n));
    END IF;

    IF cardinality(ids) = 1 THEN
        PERFORM FROM $SCHEMA.job AS j WHERE j.id = ids[1] FOR UPDATE;
        RETURN ids;
    END IF;
    -- Where another batch with the same jobs is under way, the wait is for its end. The
    -- statement that locks the rest begins after it and finds the rows as they are; else it
    -- would look for the newest version of each.
    PERFORM FROM $SCHEMA.job AS j WHERE j.id = (SELECT q.id FROM unnest(ids, p_names) AS q (id, name) ORDER BY q.name LIMIT 1) FOR UPDATE;
    PERFORM FROM $SCHEMA.job AS j WHERE j.id = ANY (ids) ORDER BY j.name FOR UPDATE;
    RETURN ids;
END
$anarchon$;

-- begin_v1 for names that are in order and all different: a job is found and locked at one go.
-- It returns where the rows are, which holds as long as the locks. If a job is not known, its
-- place is null, or none is returned. With p_make jobs are made if the first is new: once that
-- is locked, it is too late to make any.
CREATE FUNCTION $SCHEMA.begin_v5(p_namespace bytea, p_names bytea[], p_make boolean) RETURNS tid[]
LANGUAGE plpgsql AS $anarchon$
DECLARE
    places tid[];
BEGIN
    IF ($SCHEMA.begin_v1(p_namespace, p_names[:1], false))[1] IS NULL AND p_make THEN
        PERFORM $SCHEMA.begin_v1(p_namespace, p_names, true);
    END IF;
    -- Asked for all names at once, a server before 17 may walk all jobs of the namespace.
    IF current_setting('server_version_num')::integer < 170000 THEN
        RETURN ARRAY(
            SELECT (SELECT j.ctid FROM $SCHEMA.job AS j WHERE j.namespace = p_namespace AND j.name = q.name FOR UPDATE)
            FROM unnest(p_names) AS q (name));
    END IF;
    places := ARRAY(SELECT j.ctid FROM $SCHEMA.job AS j WHERE j.namespace = p_namespace AND j.name = ANY (p_names) ORDER BY j.name FOR UPDATE);
    RETURN CASE cardinality(places) WHEN cardinality(p_names) THEN places ELSE '{}' END;
END
$anarchon$;
