-- The store's time in Unix milliseconds. It is read once, so the whole script sees one time.
local clock = redis.call('TIME')
local now = clock[1] * 1000 + math.floor(clock[2] / 1000)
