-- Prefix for read queries on a file that lacks the tables and columns of additions.sql. The
-- file may be read-only, so it cannot be migrated.
WITH anarchon_job AS (
    SELECT *, 0 AS gap1_from, 0 AS gap1_to, 0 AS gap2_from, 0 AS gap2_to, '' AS older_gaps FROM main.anarchon_job),
anarchon_attempt AS (
    SELECT *, '' AS schedule, 0 AS by_hand FROM main.anarchon_attempt),
anarchon_pause AS (
    SELECT x'' AS namespace, x'' AS name, 0 AS paused_at, 0 AS until, x'' AS paused_by, '' AS why WHERE 0)
