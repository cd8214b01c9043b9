-- Selects a page of a namespace's job names, in order, after the name ?2. A paused job may
-- have no row in anarchon_job.
SELECT j.name, j.id FROM anarchon_job AS j WHERE j.namespace = CAST(?1 AS BLOB) AND j.name > CAST(?2 AS BLOB)
UNION ALL
SELECT p.name, NULL FROM anarchon_pause AS p WHERE p.namespace = CAST(?1 AS BLOB) AND p.name > CAST(?2 AS BLOB)
    AND NOT EXISTS (SELECT 1 FROM anarchon_job AS j WHERE j.namespace = p.namespace AND j.name = p.name)
ORDER BY name
LIMIT CAST(?3 AS INTEGER)
