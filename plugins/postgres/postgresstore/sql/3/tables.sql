-- Between two slots of each pair, from and to, nothing was granted; the oldest comes first.
-- Null is what the second step's columns say: so no row is rewritten here.
ALTER TABLE $SCHEMA.job ADD COLUMN gaps bigint[];
