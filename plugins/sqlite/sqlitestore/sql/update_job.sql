-- Updates only the named columns, so that columns added by later versions are preserved.
UPDATE anarchon_job
SET newest = ?2, last_token = ?3, history = ?4, ended = ?5, fingerprint = ?6,
    gap1_from = ?7, gap1_to = ?8, gap2_from = ?9, gap2_to = ?10, older_gaps = ?11
WHERE id = CAST(?1 AS INTEGER)
