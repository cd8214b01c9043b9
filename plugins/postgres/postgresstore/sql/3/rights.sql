-- Every role that may execute the first release's functions also needs the functions that those
-- call.
DO $rights$
DECLARE
    r record;
BEGIN
    FOR r IN
        SELECT DISTINCT f.oid::regprocedure AS function, CASE g.grantee WHEN 0 THEN 'PUBLIC' ELSE g.grantee::regrole::text END AS grantee
        FROM pg_namespace AS s
        JOIN pg_proc AS f ON f.pronamespace = s.oid AND f.proname IN ('claim_v2', 'unfinished_v2', 'pause_v2', 'trim_by_token_v2', 'claim_v4', 'finish_v4', 'claim_v5', 'finish_v5',
            'get_control_v6', 'put_control_v6', 'prune_v7')
        JOIN pg_proc AS o ON o.pronamespace = s.oid AND o.proname = 'claim_v1'
        CROSS JOIN LATERAL aclexplode(coalesce(o.proacl, acldefault('f', o.proowner))) AS g
        WHERE s.nspname = $NAME AND g.privilege_type = 'EXECUTE'
    LOOP
        EXECUTE format('GRANT EXECUTE ON FUNCTION %s TO %s', r.function, r.grantee);
    END LOOP;
END
$rights$;
