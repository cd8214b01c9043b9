-- Looks up the job that uses each claim id of the batch, with a single HMGET.
local ids = {}
for i = 1, items do ids[i] = words[(i - 1) * width + 3] end
for i, job in ipairs(redis.call('HMGET', open, unpack(ids))) do owner[ids[i]] = job end
