-- Selects the store's time and the first ?4 control records whose keys are at least ?2 and
-- less than ?3. If there are none, one row holds only the time.
SELECT n.now, c.key, c.value, c.version
FROM (SELECT $NOW AS now) AS n
LEFT JOIN (
    SELECT t.key, t.value, t.version
    FROM anarchon_control AS t
    WHERE t.namespace = CAST(?1 AS BLOB) AND t.key >= CAST(?2 AS BLOB) AND t.key < CAST(?3 AS BLOB)
    ORDER BY t.key
    LIMIT CAST(?4 AS INTEGER)) AS c
