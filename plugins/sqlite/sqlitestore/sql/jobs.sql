-- Selects the store's time and, for each requested job, the job, its pause, the attempts of
-- its newest slot (one row each), and the latest lease start of its unfinished runs (NULL
-- if there are none). An unknown job yields a row with only its name. If there are no jobs,
-- one row holds only the time.
SELECT n.now, w.name, (
           SELECT max(iif(u.status = 'running', u.lease_end - u.lease, 0))
           FROM anarchon_attempt AS u INDEXED BY anarchon_unfinished
           WHERE u.job = w.id AND u.unfinished = 1), w.id,
       j.newest, j.last_token, j.history, j.fingerprint, j.gap1_from, j.gap1_to, j.gap2_from, j.gap2_to, j.older_gaps,
       p.paused_at, p.until, p.paused_by, p.why,
       a.slot, a.attempt, a.token, a.instance, a.reason, a.status, a.handed_over, a.started_at, a.ended_at, a.error, a.by_hand,
       a.overlap, a.lease, a.lease_end, a.max_attempts, a.counted, a.unfinished, a.schedule
FROM (SELECT $NOW AS now) AS n
LEFT JOIN ($NAMES) AS w
LEFT JOIN anarchon_job AS j INDEXED BY sqlite_autoindex_anarchon_job_1
    ON j.namespace = CAST(?1 AS BLOB) AND j.name = w.name
LEFT JOIN anarchon_pause AS p ON p.namespace = CAST(?1 AS BLOB) AND p.name = w.name
LEFT JOIN anarchon_attempt AS a ON a.job = w.id AND a.slot = j.newest
