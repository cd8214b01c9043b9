-- Pauses a job until p_until, or resumes it if that time has passed. Returns one row with the
-- active pause, or else the last one.
CREATE OR REPLACE FUNCTION $SCHEMA.pause_v2(p_namespace bytea, p_job bytea, p_until bigint, p_by bytea, p_why bytea)
RETURNS TABLE (o_from bigint, o_until bigint, o_by bytea, o_why bytea, o_now bigint)
LANGUAGE plpgsql AS $anarchon$
DECLARE
    ids    bigint[] := $SCHEMA.begin_v1(p_namespace, ARRAY[p_job], p_until > 0);
    stands boolean; -- the job was paused when the call started
BEGIN
    o_now := $NOW;
    SELECT j.paused_from, j.paused_until, j.paused_by, j.paused_why INTO o_from, o_until, o_by, o_why
    FROM $SCHEMA.job AS j
    WHERE j.id = ids[1];
    IF NOT FOUND THEN
        o_from := 0;
        o_until := 0;
        o_by := '';
        o_why := '';
    END IF;

    stands := o_by <> '' AND o_now < o_until;
    IF stands THEN -- keep the start, so that slots skipped since then stay skipped
        o_from := least(o_from, o_now);
    ELSIF p_until > o_now THEN
        o_from := o_now;
    END IF;

    IF p_until > o_now THEN
        o_until := p_until;
        o_by := p_by;
        o_why := p_why;
    ELSIF stands THEN -- an empty paused_by keeps the pause ended even if the clock goes back
        o_why := 'paused by '::bytea || o_by || CASE o_why WHEN '' THEN '' ELSE ': '::bytea || o_why END
            || '; ended by '::bytea || p_by;
        o_until := o_now;
        o_by := '';
    END IF;

    UPDATE $SCHEMA.job AS j
    SET paused_from = o_from, paused_until = o_until, paused_by = o_by, paused_why = o_why
    WHERE j.id = ids[1];
    RETURN NEXT;
END
$anarchon$;
