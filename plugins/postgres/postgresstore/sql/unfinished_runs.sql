-- See readUnfinished.
WITH runs AS MATERIALIZED (
    SELECT j.name, a.slot, a.attempt, a.status = 'running' AS open, a.instance, a.token, a.counted, j.newest,
           a.by_hand, j.last_token, a.lease, a.lease_end, a.ended_at
    FROM $SCHEMA.attempt AS a
    CROSS JOIN LATERAL (SELECT namespace, name, newest, last_token FROM $SCHEMA.job WHERE id = a.job OFFSET 0) AS j
    WHERE a.unfinished AND a.job > 0 AND j.namespace = $1)
SELECT n.now_ms, r.*
FROM (SELECT $NOW AS now_ms OFFSET 0) AS n
LEFT JOIN (SELECT * FROM runs LIMIT $2) AS r ON true
