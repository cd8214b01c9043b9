-- Strategy script: a run is remembered until the window has passed or the job has had max_runs
-- later grants. order_key is a list of slots, oldest grant first.
--
-- Uses:    now, order_key, window_ms, find_run, slot, answer_taken, refuse_if_ineligible, grant,
--          forget_slots

local max_runs = tonumber(ARGV[8]) -- the option historySize

-- trim_order drops the slots that are older than the window, and the oldest slots beyond limit.
local function trim_order(limit)
  local trimmed_slots = {}
  while true do
    local oldest_slot = redis.call('LINDEX', order_key, 0)
    if not oldest_slot then break end

    -- find_run has already applied the window to a run that has ended.
    local run = find_run(oldest_slot)
    local is_in_window = run and (run.status ~= 'running' or now - run.started_ms < window_ms)
    if is_in_window and redis.call('LLEN', order_key) <= limit then break end

    trimmed_slots[#trimmed_slots + 1] = redis.call('LPOP', order_key)
  end
  forget_slots(trimmed_slots, window_ms)
end

trim_order(max_runs)

local run = find_run(slot)
if run then return answer_taken(run) end

local refusal = refuse_if_ineligible()
if refusal then return refusal end

trim_order(max_runs - 1) -- leave room for this slot
redis.call('RPUSH', order_key, slot)
return grant('')
