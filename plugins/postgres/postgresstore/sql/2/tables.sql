-- Columns that the first release does not know. Each default means "none", so that rows written by
-- that release are valid and no table is rewritten here.

-- The gap columns are no longer written. They are read only where the column gaps of revision 3 is
-- null. A job can be paused before its first grant.
ALTER TABLE $SCHEMA.job
    ADD COLUMN gap_from     bigint NOT NULL DEFAULT 0,
    ADD COLUMN gap_to       bigint NOT NULL DEFAULT 0,
    ADD COLUMN gap2_from    bigint NOT NULL DEFAULT 0,
    ADD COLUMN gap2_to      bigint NOT NULL DEFAULT 0,
    ADD COLUMN paused_from  bigint NOT NULL DEFAULT 0, -- of the active pause, or else the last one
    ADD COLUMN paused_until bigint NOT NULL DEFAULT 0,
    ADD COLUMN paused_by    bytea  NOT NULL DEFAULT '', -- empty after the job was resumed
    ADD COLUMN paused_why   bytea  NOT NULL DEFAULT '';

ALTER TABLE $SCHEMA.attempt
    ADD COLUMN by_hand  boolean NOT NULL DEFAULT false, -- the run was triggered manually
    ADD COLUMN schedule bytea   NOT NULL DEFAULT ''; -- the text of the schedule that planned the slot
