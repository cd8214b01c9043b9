-- What instances of the first release don't know. Each column has a default, which means
-- none, so that who writes without it writes right, and no row is rewritten here.

-- The gaps are those that the third step's column has where it is null, and nobody writes
-- them. A job may be paused before anything was granted of it.
ALTER TABLE $SCHEMA.job
    ADD COLUMN gap_from     bigint NOT NULL DEFAULT 0,
    ADD COLUMN gap_to       bigint NOT NULL DEFAULT 0,
    ADD COLUMN gap2_from    bigint NOT NULL DEFAULT 0,
    ADD COLUMN gap2_to      bigint NOT NULL DEFAULT 0,
    ADD COLUMN paused_from  bigint NOT NULL DEFAULT 0,  -- of the pause that stands, or of the last one
    ADD COLUMN paused_until bigint NOT NULL DEFAULT 0,
    ADD COLUMN paused_by    bytea  NOT NULL DEFAULT '', -- empty: somebody ended it
    ADD COLUMN paused_why   bytea  NOT NULL DEFAULT '';

ALTER TABLE $SCHEMA.attempt
    ADD COLUMN by_hand  boolean NOT NULL DEFAULT false, -- a person asked for the run
    ADD COLUMN schedule bytea   NOT NULL DEFAULT '';    -- as text, by which the slot was planned
