-- Prefix for read queries on a file that lacks the column of older_gaps.sql. The file may
-- be read-only, so it cannot be migrated.
WITH anarchon_job AS (SELECT *, '' AS older_gaps FROM main.anarchon_job)
