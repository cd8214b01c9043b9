-- Selects the store's time and each of the names ?2 whose job does not have the newest slot ?3. ?2
-- is encoded as for names_given.sql. If there is no such name, one row holds only the time.
SELECT n.now, unhex(l.value)
FROM (SELECT $NOW AS now) AS n
LEFT JOIN json_each(CAST(?2 AS TEXT)) AS l ON CAST(?3 AS INTEGER) IS NOT (
    SELECT j.newest FROM anarchon_job AS j WHERE j.namespace = CAST(?1 AS BLOB) AND j.name = unhex(l.value))
