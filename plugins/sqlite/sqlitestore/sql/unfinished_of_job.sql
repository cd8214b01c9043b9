-- Selects the last attempts of a job's unfinished runs, by slot. Without the index hint,
-- the planner would scan the job's whole history.
SELECT slot, attempt, token, instance, reason, status, handed_over, started_at, ended_at, error, by_hand,
       overlap, lease, lease_end, max_attempts, counted, unfinished, schedule, claim
FROM anarchon_attempt INDEXED BY anarchon_unfinished
WHERE job = CAST(?1 AS INTEGER) AND unfinished = 1
ORDER BY slot
