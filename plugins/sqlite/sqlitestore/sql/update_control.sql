UPDATE anarchon_control
SET value = ?3, version = version + 1
WHERE namespace = CAST(?1 AS BLOB) AND key = CAST(?2 AS BLOB) AND version = CAST(?4 AS INTEGER)
