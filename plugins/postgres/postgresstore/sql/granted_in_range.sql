-- Reads at most $5 jobs with names from $3 to $4. Returns the store's time, the number of jobs read,
-- and the names of those whose newest slot is $2. The names are separated by a byte that UTF-8 never
-- contains. The slot is compared after the LIMIT, so that the LIMIT bounds the work.
SELECT $NOW, count(*), string_agg(t.name, decode('ff', 'hex')) FILTER (WHERE t.newest = $2)
FROM (SELECT name, newest FROM $SCHEMA.job WHERE namespace = $1 AND name BETWEEN $3 AND $4 LIMIT $5) AS t
