-- Begins a step on the jobs of a batch: locks their rows, all in the same order
-- in every batch of every verb, so that batches can't block each other in a
-- circle, and returns their ids in the order of the names. With p_make a job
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

    -- Names that come in order are found in one walk of the index. A server before 17 might
    -- walk all jobs of the namespace for that.
    IF cardinality(p_names) > 2 AND current_setting('server_version_num')::integer >= 170000 THEN
        IF p_names = ARRAY(SELECT DISTINCT unnest(p_names) ORDER BY 1) THEN
            ids := ARRAY(SELECT j.id FROM $SCHEMA.job AS j WHERE j.namespace = p_namespace AND j.name = ANY (p_names) ORDER BY j.name);
        END IF;
    END IF;
    IF cardinality(ids) IS DISTINCT FROM cardinality(p_names) THEN
        ids := (SELECT array_agg((SELECT j.id FROM $SCHEMA.job AS j WHERE j.namespace = p_namespace AND j.name = q.name) ORDER BY q.n)
                FROM unnest(p_names) WITH ORDINALITY AS q (name, n));
    END IF;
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

    -- Where another batch with the same jobs is under way, the wait is for its end. The
    -- statement that locks the rest begins after it and finds the rows as they are; else it
    -- would look for the newest version of each.
    IF cardinality(ids) > 1 THEN
        PERFORM FROM $SCHEMA.job AS j WHERE j.id = (SELECT min(q.id) FROM unnest(ids) AS q (id)) FOR UPDATE;
    END IF;
    PERFORM FROM $SCHEMA.job AS j WHERE j.id = ANY (ids) ORDER BY j.id FOR UPDATE;
    RETURN ids;
END
$anarchon$;
