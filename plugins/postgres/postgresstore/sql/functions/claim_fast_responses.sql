-- The result columns of claim_v5, for the rows q of claim_fast_verdicts.sql.
SELECT q.verdict,
       CASE q.verdict WHEN 'won' THEN 1 WHEN 'running' THEN q.attempt ELSE 0 END, -- o_attempt
       CASE q.verdict WHEN 'won' THEN q.token ELSE 0 END, -- o_token
       CASE q.verdict WHEN 'won' THEN p_lease[t] WHEN 'running' THEN q.lease_end - q.decided_at ELSE 0 END, -- o_left
       CASE q.verdict WHEN 'running' THEN q.holder ELSE '' END, 0::bigint, -- o_holder, o_slot
       CASE q.verdict WHEN 'finished' THEN coalesce(q.status, '') ELSE '' END, 0::bigint, -- o_status, o_by
       q.fingerprint, q.decided_at, '', n -- o_fingerprint, o_now, o_misuse, o_item
