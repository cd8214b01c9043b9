-- Selects the store's time and the unfinished runs of a namespace. Runs of other namespaces
-- yield rows without a name. If there are no runs, one row holds only the time. Unfinished
-- runs are few, so the query scans them all and looks up each job. It joins the job by name,
-- because INDEXED BY cannot name the row id.
SELECT n.now, j.name, j.newest, j.last_token, j.gap1_from, j.gap1_to, j.gap2_from, j.gap2_to, j.older_gaps,
       a.slot, a.attempt, a.token, a.instance, a.status, a.ended_at, a.by_hand, a.lease, a.lease_end, a.counted
FROM (SELECT $NOW AS now) AS n
LEFT JOIN anarchon_attempt AS a INDEXED BY anarchon_unfinished ON a.unfinished = 1
LEFT JOIN anarchon_job AS j INDEXED BY sqlite_autoindex_anarchon_job_1
    ON j.namespace = CAST(?1 AS BLOB) AND j.name = (
        SELECT name FROM anarchon_job WHERE id = a.job AND namespace = CAST(?1 AS BLOB))
