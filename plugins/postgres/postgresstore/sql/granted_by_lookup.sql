-- Replaces granted_by_name.sql before PostgreSQL 17. Until job is first analyzed, those servers would
-- compare every job of the namespace with every name.
SELECT $NOW, count(*), string_agg(q.name, decode('ff', 'hex'))
    FILTER (WHERE (SELECT j.newest FROM $SCHEMA.job AS j WHERE j.namespace = $1 AND j.name = q.name) = $2)
FROM unnest($3::bytea[]) AS q (name)
