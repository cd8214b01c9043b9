-- Maintains KEYS[3], the namespace's index of unfinished runs: a hash from claim id to job.
-- Changes are buffered and written once, after all items of the batch.

local open = keys[3]
redis.call('HGET', open, '') -- fail on WRONGTYPE before anything is written

local owner, dirty_ids = {}, {}
local function set_owner(id, job)
  owner[id], dirty_ids[#dirty_ids + 1] = job, id
end

function flush()
  local set, gone = {}, {}
  for _, id in ipairs(dirty_ids) do
    if owner[id] then
      set[#set + 1], set[#set + 2] = id, owner[id]
    else
      gone[#gone + 1] = id
    end
  end
  if #set > 0 then redis.call('HSET', open, unpack(set)) end
  for i = 1, #gone, 1000 do -- unpack is limited to a few thousand values
    redis.call('HDEL', open, unpack(gone, i, math.min(i + 999, #gone)))
  end
end
