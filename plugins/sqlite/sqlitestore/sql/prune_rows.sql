-- Deletes the rows that prune_job.sql has moved. They must have no attempts left.
DELETE FROM anarchon_job WHERE namespace = x''
