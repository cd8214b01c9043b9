-- Selects the names in the JSON array ?2. They are hex-encoded, because JSON strings cannot
-- hold arbitrary bytes.
SELECT unhex(l.value) AS name, (
    SELECT j.id FROM anarchon_job AS j WHERE j.namespace = CAST(?1 AS BLOB) AND j.name = unhex(l.value)) AS id
FROM json_each(CAST(?2 AS TEXT)) AS l
