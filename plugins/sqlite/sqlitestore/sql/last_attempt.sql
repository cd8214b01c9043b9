-- Selects the last attempt of a run.
SELECT slot, attempt, token, instance, reason, status, handed_over, started_at, ended_at, error, by_hand,
       overlap, lease, lease_end, max_attempts, counted, unfinished, schedule, claim
FROM anarchon_attempt
WHERE job = CAST(?1 AS INTEGER) AND slot = CAST(?2 AS INTEGER)
ORDER BY attempt DESC
LIMIT 1
