-- Deletes up to ?1 attempts of the jobs that prune_job.sql has moved.
DELETE FROM anarchon_attempt
WHERE (job, slot, attempt) IN (
    SELECT a.job, a.slot, a.attempt
    FROM anarchon_job AS j CROSS JOIN anarchon_attempt AS a
    WHERE j.namespace = x'' AND a.job = j.id
    LIMIT CAST(?1 AS INTEGER))
