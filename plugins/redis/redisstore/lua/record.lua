-- Reads the metadata of a namespace. KEYS[1]: the meta hash.
-- Returns: format, strategy, memory; empty strings if the namespace does not exist.

local record = redis.call('HMGET', KEYS[1], 'format', 'strategy', 'memory')
return {record[1] or '', record[2] or '', record[3] or ''}
