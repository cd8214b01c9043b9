-- Lists the jobs that have unfinished runs, once per run.
-- KEYS[1]: hash from claim id to job. Returns: now, jobs.

local answer = redis.call('HVALS', KEYS[1])
table.insert(answer, 1, format_int(now))
return answer
