-- Counts the connected standbys. Backups and WAL archivers do not replay the log, and a
-- subscriber has a logical slot. A role without pg_monitor sees only application names.
SELECT count(*)::integer
FROM pg_stat_replication AS r
WHERE CASE WHEN r.state IS NULL THEN r.application_name !~ '^(pg_basebackup|pg_receivewal|barman)'
           ELSE r.replay_lsn IS NOT NULL END
  AND NOT EXISTS (SELECT FROM pg_replication_slots AS s
                  WHERE s.active_pid = r.pid AND s.slot_type = 'logical')
