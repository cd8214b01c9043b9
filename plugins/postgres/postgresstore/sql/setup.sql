DO $setup$
DECLARE
    have integer := 0; -- the schema's revision
BEGIN
IF NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = $NAME) THEN
    CREATE SCHEMA $SCHEMA;
END IF;
IF to_regclass('$SCHEMA.meta') IS NOT NULL THEN
    SELECT m.value::integer INTO STRICT have FROM $SCHEMA.meta AS m WHERE m.key = 'revision';
END IF;
