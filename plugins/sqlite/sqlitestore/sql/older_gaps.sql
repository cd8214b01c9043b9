-- Adds a column for the gaps that precede the two in additions.sql. It holds space-
-- separated pairs of start and end times.
ALTER TABLE anarchon_job ADD COLUMN older_gaps TEXT NOT NULL DEFAULT '';
