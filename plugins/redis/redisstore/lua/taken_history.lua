-- Returns the runs of one job below a slot, newest first: those within the history size,
-- plus older ones that are listed in the field "long".
--
-- Returns: now, and per run: its slot, and the line of its attempt.
--
-- Uses:    now_text, format_int, job_key, runs_key, window_ms, damaged, find_run

local below_ms = tonumber(ARGV[1]) or math.huge -- a slot, or "+inf" for the first page
local max_runs = tonumber(ARGV[2])

local stored = redis.call('HMGET', job_key, 'state', 'long')
local stored_state = stored[1]
local long_slots = stored[2] or ''
local padded_long_slots = ' ' .. long_slots .. ' ' -- to search for whole words

local history_size = 0
if stored_state then
  -- last_token (history_size)
  local size = string.match(stored_state, '^%d+ (%d+)')
  if not size then damaged(job_key, 'state') end
  history_size = tonumber(size)
end

local slots = {}
for _, field in ipairs(redis.call('HKEYS', runs_key)) do
  if string.find(field, '^%-?%d+$') then slots[#slots + 1] = tonumber(field) end
end
table.sort(slots, function(a, b) return a > b end)

local answer = {now_text}
local counted = 0 -- the runs that count toward the history size, including those of earlier pages
for _, slot_ms in ipairs(slots) do
  local is_page_full = #answer > 2 * max_runs
  local is_history_complete = counted >= history_size and long_slots == ''
  if is_page_full or is_history_complete then break end

  -- With a window, expired records may still exist, but do not count. The records of earlier pages
  -- must then be read too.
  local slot = format_int(slot_ms)
  local run = (window_ms or slot_ms < below_ms) and find_run(slot)
  if run or not window_ms then counted = counted + 1 end

  if run and slot_ms < below_ms then
    if counted <= history_size or string.find(padded_long_slots, ' ' .. slot .. ' ', 1, true) then
      answer[#answer + 1] = slot
      answer[#answer + 1] = '1 ' .. run.token .. ' ' .. run.rest
    end
  end
end
return answer
