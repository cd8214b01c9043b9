DELETE FROM anarchon_control WHERE namespace = CAST(?1 AS BLOB) AND key = CAST(?2 AS BLOB)
