-- Writes each control record whose stored version is the expected one. All checks precede
-- the first write, so an error leaves no partial update. Allowed when the server is out of
-- memory, so that operators can still pause jobs and cancel runs.
--
-- KEYS: the records. ARGV, per record: expected version, next version, value.
-- Returns: now, and per record: 1 if it was written, otherwise 0.

local answer = {now_text}
for i, key in ipairs(KEYS) do
  require_permission('HSET', key, 'version', '1')
  answer[i + 1] = read_record(key, redis.call) == ARGV[3 * i - 2] and '1' or '0'
end
for i, key in ipairs(KEYS) do
  if answer[i + 1] == '1' then redis.call('HSET', key, 'version', ARGV[3 * i - 1], 'value', ARGV[3 * i]) end
end
return answer
