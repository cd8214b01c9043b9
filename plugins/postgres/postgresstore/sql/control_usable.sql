-- Returns whether the schema has at least revision $1 and the role may use the control records.
SELECT (SELECT m.value::integer FROM $SCHEMA.meta AS m WHERE m.key = 'revision') >= $1
   AND coalesce(bool_and(has_table_privilege(to_regclass('$SCHEMA.control_record'), p.verb)), false)
FROM unnest(ARRAY['SELECT', 'INSERT', 'UPDATE']) AS p (verb)
