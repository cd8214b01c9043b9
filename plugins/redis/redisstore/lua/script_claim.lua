-- Strategy script: a run is remembered until the window has passed or the job has had
-- ARGV[8] later grants. KEYS[3] is a list of slots, oldest grant first.

-- trim drops the slots that are older than the window, and the oldest slots beyond limit.
local function trim(limit)
  local gone = {}
  while true do
    local oldest = redis.call('LINDEX', KEYS[3], 0)
    local run = oldest and find(oldest)
    local young = run and (run.status ~= 'running' or now - run.started < window)
    if not oldest or young and redis.call('LLEN', KEYS[3]) <= limit then break end
    gone[#gone + 1] = redis.call('LPOP', KEYS[3])
  end
  forget(gone, window)
end

trim(tonumber(ARGV[8]))
local run = find(slot)
if run then return taken(run) end
local refused = refuse()
if refused then return refused end
trim(ARGV[8] - 1)
redis.call('RPUSH', KEYS[3], slot)
return grant()
