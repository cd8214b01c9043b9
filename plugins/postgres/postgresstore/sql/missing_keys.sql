-- Returns the statement that adds each key that a table in $2 of schema $1 lacks. Keys are not
-- recognized by name, because rebuilding a table or an index can change the name.
SELECT format('ALTER TABLE %I.%I ADD %s', s.nspname, c.relname, k.definition)
FROM (VALUES ('attempt', true, 'PRIMARY KEY (job, slot, attempt)'),
             ('control_record', true, 'PRIMARY KEY (namespace, key)'),
             ('job', true, 'PRIMARY KEY (id)'),
             ('job', false, 'UNIQUE (namespace, name)'),
             ('meta', true, 'PRIMARY KEY (key)')) AS k (name, is_primary, definition)
JOIN pg_namespace AS s ON s.nspname = $1
JOIN pg_class AS c ON c.relnamespace = s.oid AND c.relname = k.name AND c.relname = ANY ($2)
WHERE NOT EXISTS (SELECT FROM pg_index AS i WHERE i.indrelid = c.oid AND i.indisunique AND i.indisprimary = k.is_primary)
ORDER BY 1
