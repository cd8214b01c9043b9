INSERT INTO anarchon_control (namespace, key, value, version)
VALUES (?1, ?2, ?3, ?4 + 1)
ON CONFLICT DO NOTHING
