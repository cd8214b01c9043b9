-- Prefix for control queries on a file that lacks the table of control.sql, and therefore
-- has no control records.
WITH anarchon_control AS (SELECT x'' AS namespace, x'' AS key, 0 AS version, x'' AS value WHERE 0)
