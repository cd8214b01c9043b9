-- trim_v1 while the clock stands before the last grant: then the oldest slots may be those
-- of the last runs, so the lowest tokens go first. It returns how many ended runs are left.
CREATE OR REPLACE FUNCTION $SCHEMA.trim_by_token_v2(p_job bigint, p_history integer, p_unfinished bigint[], p_ended integer) RETURNS integer
LANGUAGE plpgsql AS $anarchon$
DECLARE
    surplus integer := least(p_ended - p_history, 1000);
    victims bigint[];
BEGIN
    victims := ARRAY(
        SELECT a.slot
        FROM $SCHEMA.attempt AS a
        WHERE a.job = p_job AND a.slot <> ALL (p_unfinished)
        GROUP BY a.slot
        ORDER BY max(a.token)
        LIMIT surplus);
    DELETE FROM $SCHEMA.attempt AS a WHERE a.job = p_job AND a.slot = ANY (victims);
    RETURN CASE cardinality(victims) WHEN surplus THEN p_ended - surplus ELSE p_history END; -- rows were deleted by hand
END
$anarchon$;
