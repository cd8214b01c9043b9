-- Decides whether an instance may execute a run. The numbers in comments refer to the
-- claim rules in docs/backends/protocol.md.
--
-- ARGV, in stored form: slot, claim id, after, "instance reason", lease, MaxEarly,
-- MaxLate plus tolerance, "skip max", "history =fingerprint", =schedule, and " hand"
-- for a manual run or else an empty string.
-- Returns: verdict, now, previous history size and fingerprint, and up to three more words.

local slot, id = ARGV[1], ARGV[2]
local skips = string.sub(ARGV[8], 1, 1)
local job = string.sub(KEYS[1], #open + 1) -- "job:" is as long as "open"

local owned = owner[id]
if owned and owned ~= job then return 'invalid job ' .. owned end

local run
for i = 1, #runs do
  local other = runs[i]
  if other.slot == slot then run = other end
  if owned and detail(other).id == id then
    if other.slot ~= slot then return 'invalid slot ' .. other.slot end
    local holder = string.match(other.rest, '^%S+ (%S+)')
    if holder ~= string.match(ARGV[4], '^%S+') then return 'invalid instance ' .. holder end
  end
end

local highest = latest and tonumber(latest)
local verdict, more
local held -- the blocking run; its holder and remaining lease are appended to the answer
local status -- the final status of the claimed run, if it has ended
if not run and highest and at <= highest then status = ended_status(slot) or at == highest and '' end -- '' means that the record was trimmed

repeat -- runs once; the first rule that applies breaks out
  if run and detail(run).id == id and run.open then -- 1
    verdict, more = 'won', run.attempt .. ' ' .. run.token .. ' ' .. (run.live and format_int(run.ends - now) or '0')
    changed = true -- Write again, because WAIT covers only the writes of its own connection.
    break
  end
  if status then -- 2
    verdict, more = 'finished', status
    break
  end
  if run and run.live then -- 3
    verdict, more, held = 'running', run.attempt, run
    break
  end
  if highest and at < highest then -- 4
    if run then run.over, changed = true, true end
    verdict, more = 'superseded', latest
    break
  end
  if not run then -- 5
    if now - at > tonumber(ARGV[7]) then
      verdict, more = 'late', format_int(now - at)
      break
    end
    if at - now > tonumber(ARGV[6]) then
      verdict, more = 'early', format_int(at - now)
      break
    end
  end
  for i = 1, #runs do -- 6; if several runs overlap, report the oldest slot
    local other = runs[i]
    if other ~= run and other.live and (skips == '1' or detail(other).skip == '1') and not (held and tonumber(held.slot) < tonumber(other.slot)) then
      held = other
    end
  end
  if held then
    verdict, more = 'overlap', held.slot
    break
  end
  if ARGV[3] ~= (run and run.attempt or '0') then -- 7
    verdict, more, held = 'running', run and run.attempt or '0  0', run
    break
  end
  if run and tonumber(run.counted) >= tonumber(run.max) then
    run.over, changed = true, true
    verdict, more = 'exhausted', run.counted
    break
  end

  -- A manual run ignores a pause, and so does its takeover.
  local hand = ARGV[11]
  if run and string.find(string.match(run.rest, '^%S+ %S+ %S+ %S+ %S+ =%S*([^\n]*)') .. ' ', ' hand ', 1, true) then hand = ' hand' end
  if stored[3] and hand == '' then
    local till, by, why = string.match(stored[3], '^%d+ (%d+) (%S*) (=%S*)')
    if not till then damaged('pause') end
    local wait = till - now
    if by ~= '' and wait > 0 then
      verdict, more = 'paused', by .. ' ' .. why .. ' ' .. format_int(math.min(wait, 2592000000))
      break
    end
  end

  -- 8
  local place, before = #runs + 1, ''
  local attempt, counted, limit = '1', '1', string.sub(ARGV[8], 3)
  for i = 1, #runs do
    if runs[i] == run then
      place = i
    elseif not runs[i].live then
      runs[i].over = true
    end
  end
  if run then
    if run.open then run.rest = finished(run.rest, 'interrupted', '') or damaged('runs') end
    before, replaced = '\n' .. run.attempt .. ' ' .. run.token .. ' ' .. run.rest, run.id
    attempt, counted, limit = format_int(run.attempt + 1), format_int(run.counted + 1), run.max
  end
  local fence = token and tonumber(token) >= now and format_int(token + 1) or now_text
  runs[place] = {
    slot = slot, lease_end = format_int(now + ARGV[5]), lease = ARGV[5], open = true, token = fence,
    skip = skips, max = limit, counted = counted, id = id, attempt = attempt, rest = now_text .. ' ' .. ARGV[4] .. ' running 0 =' .. hand .. before,
  }
  granted, changed, token = id, true, fence
  verdict, more = 'won', attempt .. ' ' .. fence .. ' ' .. ARGV[5]
until true

if held then more = more .. ' ' .. string.match(detail(held).rest, '^%S+ (%S+)') .. ' ' .. (held.live and format_int(held.ends - now) or '0') end
local answer = verdict .. ' ' .. now_text .. ' ' .. (schedule or '0 =') .. ' ' .. more

-- Each claim updates the history size and fingerprint, unless it repeats a granted claim.
if schedule ~= ARGV[9] and (granted or newest and verdict ~= 'won') then history = string.match(ARGV[9], '^%d+') end
for i = 1, #runs do
  local over = runs[i]
  if over.over then
    history = string.match(ARGV[9], '^%d+')
    if detail(over).open then over.rest = finished(over.rest, 'interrupted', '') or damaged('runs') end
    over.open = false
  end
end
if granted then
  if not edges then gaps() end
  if at ~= highest then
    -- Record the gap between this slot and the granted slot below it. Drop an older gap
    -- once the time since its end reaches four times its width, or just its width if
    -- the new gap is equally wide.
    local below = latest or format_int(at - 86400001) -- the clock may already be wrong at the first grant
    local kept, n = {}, 0
    for i = 2, #edges, 2 do
      local from, to = edges[i - 1], edges[i]
      if i == gap then
        kept[n + 1], kept[n + 2], n, from = below, slot, n + 2, slot
      end
      local width, ago = to - from, at - to
      if ago < width or ago < 4 * width and width ~= at - below then
        kept[n + 1], kept[n + 2], n = from, to, n + 2
      end
    end
    if not gap then
      kept[n + 1], kept[n + 2], newest = below, slot, slot
    end
    edges = kept
  end
  local n = math.min(#edges, 32)
  local last, older = '0 0 0 0', ''
  if n == 2 then
    last = edges[1] .. ' ' .. edges[2] .. ' 0 0'
  elseif n > 2 then
    last, older = table.concat(edges, ' ', n - 3, n), table.concat(edges, ',', 1, n - 4)
  end
  state = newest .. ' ' .. token .. ' ' .. ARGV[9] .. ' ' .. token .. ' ' .. last .. ' ' .. ARGV[10] .. ' =' .. older .. unknown
elseif history and schedule ~= ARGV[9] then
  state = newest .. ' ' .. token .. ' ' .. ARGV[9] .. string.sub(stored[1], later)
end
