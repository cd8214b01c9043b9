-- Writes the metadata of a namespace unless it already exists. Allowed when
-- the server is out of memory, so that a service can restart.
--
-- KEYS[1]: hash of the namespace. ARGV: format, strategy, memory.

if redis.call('EXISTS', KEYS[1]) == 0 then
  redis.call('HSET', KEYS[1], 'format', ARGV[1], 'strategy', ARGV[2], 'memory', ARGV[3])
end
