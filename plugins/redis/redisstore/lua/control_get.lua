-- Reads control records by key.
--
-- KEYS: the records. Returns: now, and per existing record: key, version, value.

require_primary()
return append_records({now_text}, KEYS)
