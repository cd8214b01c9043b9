-- All calls wait while this waits for its locks. A recall takes the two tables in the
-- other order, so a try that meets one gives the first lock back. A transaction that reads
-- the tables for long, as a dump does, is not waited for: better no upgrade now than a
-- service that stands still. Autovacuum gives way after a second.
DECLARE
    enough timestamptz := clock_timestamp() + interval '2 seconds';
BEGIN
    LOOP
        BEGIN
            SET LOCAL lock_timeout = '1500ms';
            LOCK TABLE $SCHEMA.job IN ACCESS EXCLUSIVE MODE;
            SET LOCAL lock_timeout = '20ms';
            LOCK TABLE $SCHEMA.attempt IN ACCESS EXCLUSIVE MODE;
            EXIT;
        EXCEPTION WHEN lock_not_available THEN
            IF clock_timestamp() > enough THEN
                RAISE;
            END IF;
            PERFORM pg_sleep(0.02 * random());
        END;
    END LOOP;
END;
