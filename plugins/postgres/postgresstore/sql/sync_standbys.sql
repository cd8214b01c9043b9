-- Returns the application name and the sync_state of each replication connection, or NULL for a
-- value that the role may not see. It starts from the function, because a provider may have
-- replaced the view with one that omits rows. No row is returned if there is no connection.
SELECT r.application_name, w.sync_state
FROM pg_catalog.pg_stat_get_wal_senders() AS w
LEFT JOIN pg_catalog.pg_stat_replication AS r ON r.pid = w.pid
