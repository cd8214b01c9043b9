-- Selects whether a control record exists and differs from the given version or value.
SELECT EXISTS (
    SELECT 1 FROM anarchon_control
    WHERE namespace = CAST(?1 AS BLOB) AND key = CAST(?2 AS BLOB)
      AND (version <> CAST(?3 AS INTEGER) OR value <> CAST(?4 AS BLOB)))
