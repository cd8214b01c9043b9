-- A row has either a recurring schedule or the time of a one-off reminder.
CREATE TABLE schedules (
    id         bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    tenant     text NOT NULL,
    message    text NOT NULL,
    schedule   text,        -- such as '0 9 * * * Europe/Berlin' or 'every 1h'
    remind_at  timestamptz,
    starts_at  timestamptz NOT NULL DEFAULT now(), -- set it again when the schedule changes
    CHECK ((schedule IS NULL) <> (remind_at IS NULL))
);

-- Lets a poll skip the old reminders.
CREATE INDEX ON schedules (remind_at);

-- The primary key makes a repeated run harmless.
CREATE TABLE deliveries (
    schedule_id bigint,
    slot        timestamptz,
    tenant      text NOT NULL,
    message     text NOT NULL,
    PRIMARY KEY (schedule_id, slot)
);
