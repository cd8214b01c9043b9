-- Both functions are forced to use the index, because a plan that was made for an empty table
-- would otherwise be kept as the table grows.

-- Returns one row with only the store's time, and the records with the keys p_keys. If p_keys is
-- null, it returns the first p_limit records whose keys are at least p_from and less than p_to.
CREATE OR REPLACE FUNCTION $SCHEMA.get_control_v6(p_namespace bytea, p_keys bytea[], p_from bytea, p_to bytea, p_limit bigint)
RETURNS TABLE (o_now bigint, o_key bytea, o_value bytea, o_version bigint)
LANGUAGE plpgsql SET jit = off SET enable_seqscan = off AS $anarchon$
BEGIN
    -- A proxy or a DNS name can lead to a standby after the startup checks have passed.
    IF pg_is_in_recovery() THEN
        RAISE EXCEPTION 'anarchon: the server is a standby, whose control records may be out of date'
            USING ERRCODE = 'read_only_sql_transaction';
    END IF;
    o_now := $NOW;
    RETURN NEXT;
    IF p_keys IS NULL THEN
        RETURN QUERY
        SELECT o_now, c.key, c.value, c.version
        FROM $SCHEMA.control_record AS c
        WHERE c.namespace = p_namespace AND c.key >= p_from AND c.key < p_to
        ORDER BY c.key
        LIMIT p_limit;
    ELSE
        RETURN QUERY
        SELECT o_now, c.key, c.value, c.version
        FROM (SELECT DISTINCT unnest(p_keys)) AS q (key)
        CROSS JOIN LATERAL (
            SELECT t.key, t.value, t.version
            FROM $SCHEMA.control_record AS t
            WHERE t.namespace = p_namespace AND t.key = q.key
            LIMIT 1) AS c; -- LIMIT prevents a join that scans the namespace
    END IF;
END
$anarchon$;

-- Writes each record whose stored version equals its element of p_versions, and reports which
-- records were written. It proceeds in key order, so concurrent batches cannot deadlock.
CREATE OR REPLACE FUNCTION $SCHEMA.put_control_v6(
    p_namespace bytea, p_keys bytea[], p_values bytea[], p_versions bigint[], OUT o_written boolean[], OUT o_now bigint)
LANGUAGE plpgsql SET jit = off SET enable_seqscan = off AS $anarchon$
DECLARE
    r record;
BEGIN
    -- Check the isolation level and make the commit durable. No job's row is locked.
    PERFORM $SCHEMA.begin_v1(p_namespace, '{}', false);
    o_written := array_fill(false, ARRAY[cardinality(p_keys)]);
    FOR r IN
        SELECT * FROM unnest(p_keys, p_values, p_versions) WITH ORDINALITY AS q (key, value, version, n) ORDER BY q.key
    LOOP
        IF r.version = 0 THEN
            INSERT INTO $SCHEMA.control_record (namespace, key, version, value)
            VALUES (p_namespace, r.key, 1, r.value)
            ON CONFLICT DO NOTHING;
        ELSE
            UPDATE $SCHEMA.control_record AS c
            SET version = c.version + 1, value = r.value
            WHERE c.namespace = p_namespace AND c.key = r.key AND c.version = r.version;
        END IF;
        o_written[r.n] := FOUND;
    END LOOP;
    o_now := $NOW;
END
$anarchon$;
