-- Moves a job's row to the empty namespace, which no instance can use. The row keeps its id
-- until its attempts are deleted, because SQLite reuses ids and a new job would inherit them.
UPDATE anarchon_job SET namespace = x'', name = CAST(id AS BLOB) WHERE id = CAST(?1 AS INTEGER)
