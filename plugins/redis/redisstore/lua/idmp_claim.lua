-- Strategy idmp: a claim adds a stream entry with the slot as its idempotency id. For a
-- duplicate id XADD returns the original entry, whose claim id identifies the winner.
-- ARGV[8]: IDMP-DURATION in seconds. ARGV[9]: IDMP-MAXSIZE.

local run = find(slot)
if run and (run.id == id or run.status == 'running') then return taken(run) end
if not run or now - run.started >= ARGV[8] * 1000 then
  local refused = refuse()
  if refused then return refused end
end

-- XCFGSET clears the remembered ids, so it runs only while no instance needs any of them: before
-- the job's first grant, or when its last grant is older than both the old and the new window.
local info = redis.pcall('XINFO', 'STREAM', KEYS[3])
if info.err then
  local first = redis.call('XADD', KEYS[3], '*', 'settings', '')
  redis.call('XCFGSET', KEYS[3], 'IDMP-DURATION', ARGV[8], 'IDMP-MAXSIZE', ARGV[9])
  redis.call('XDEL', KEYS[3], first)
else
  local stream = {}
  for i = 1, #info, 2 do stream[info[i]] = info[i + 1] end
  local duration = stream['idmp-duration']
  local size = stream['idmp-maxsize']

  -- Never reduce a setting, because another instance may rely on the larger value.
  if duration > tonumber(ARGV[8]) or size > tonumber(ARGV[9]) then
    return table.concat({'drift', duration, size, KEYS[3], ARGV[8], ARGV[9]}, ' ')
  end

  if duration < tonumber(ARGV[8]) or size < tonumber(ARGV[9]) then
    -- A token is never below the time of its grant.
    local last_grant = token or string.match(stream['last-generated-id'], '^%d+')
    local wait = last_grant + ARGV[8] * 1000 - now
    if wait > 0 then return table.concat({'growing', duration, size, format_int(wait)}, ' ') end
    redis.call('XCFGSET', KEYS[3], 'IDMP-DURATION', ARGV[8], 'IDMP-MAXSIZE', ARGV[9])
  end
end

local first = redis.call('XADD', KEYS[3], 'IDMP', 'claims', slot, '*', 'slot', slot, 'claim', id)
local entry = redis.call('XRANGE', KEYS[3], first, first)[1]
if not entry or entry[2][4] ~= id then return answer('finished', run and run.status or '') end
local won = grant()

-- Keep each entry for as long as the server may remember its idempotency id.
local limit = math.max(tonumber((string.match(ARGV[7], '^%d+'))), tonumber(ARGV[9]))
local over = redis.call('XLEN', KEYS[3]) - limit
local gone = {}
if over > 0 then
  for _, old in ipairs(redis.call('XRANGE', KEYS[3], '-', '+', 'COUNT', over)) do
    -- Avoid find, because a damaged record must not raise an error after the grant.
    local of = string.match(redis.call('HGET', KEYS[2], old[2][2]) or '', '^(%x+) 1 ')
    if not of or of == old[2][4] then gone[#gone + 1] = old[2][2] end
  end
  redis.call('XTRIM', KEYS[3], 'MAXLEN', '=', limit)
end
forget(gone, 0)
return won
