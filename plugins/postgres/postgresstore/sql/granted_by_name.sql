-- Like granted_in_range.sql, for the jobs that are named in $3.
SELECT $NOW, count(*), string_agg(name, decode('ff', 'hex')) FILTER (WHERE newest = $2)
FROM $SCHEMA.job
WHERE namespace = $1 AND name = ANY ($3)
