CREATE TABLE schedules (
    id        bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    tenant    text NOT NULL,
    message   text NOT NULL,
    schedule  text NOT NULL, -- such as '0 9 * * * Europe/Berlin' or 'every 1h'
    starts_at timestamptz NOT NULL DEFAULT now(), -- set it again when the schedule changes
    CHECK (isfinite(starts_at)) -- one infinite time would fail the query for all tenants
);

CREATE TABLE reminders (
    id         bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    tenant     text NOT NULL,
    message    text NOT NULL,
    send_at    timestamptz NOT NULL, -- postponed after each failure
    sent_at    timestamptz,
    failures   integer NOT NULL DEFAULT 0,
    last_error text
);
CREATE INDEX ON reminders (send_at) WHERE sent_at IS NULL;

CREATE TABLE deliveries (
    key     text PRIMARY KEY, -- makes a repeated send harmless
    tenant  text NOT NULL,
    message text NOT NULL
);

-- To try the example:
--   INSERT INTO schedules (tenant, message, schedule) VALUES ('acme', 'Daily report', '0 9 * * * Europe/Berlin');
--   INSERT INTO reminders (tenant, message, send_at) VALUES ('acme', 'Call Kim', now() + interval '10 seconds');
--   SELECT * FROM deliveries; -- lists the reminder once it is due
