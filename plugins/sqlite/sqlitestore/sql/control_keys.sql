-- Selects the store's time and the control records whose hex-encoded keys are in the JSON
-- array ?2. For a missing record, the row holds only the time.
SELECT $NOW, c.key, c.value, c.version
FROM json_each(CAST(?2 AS TEXT)) AS l
LEFT JOIN anarchon_control AS c INDEXED BY sqlite_autoindex_anarchon_control_1
    ON c.namespace = CAST(?1 AS BLOB) AND c.key = unhex(l.value)
