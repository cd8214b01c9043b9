-- Writes nothing if the row exists.
INSERT OR IGNORE INTO anarchon_meta (key, value) VALUES ('format', ?1)
