DELETE FROM anarchon_pause WHERE namespace = CAST(?1 AS BLOB) AND name = CAST(?2 AS BLOB)
