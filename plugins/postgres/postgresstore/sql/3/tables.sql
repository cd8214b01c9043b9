-- Pairs of slots (from, to) between which nothing was granted, oldest first. Null means that the
-- gap columns of revision 2 apply, so that no row is rewritten here.
ALTER TABLE $SCHEMA.job ADD COLUMN gaps bigint[];
