-- One row per control record. It has a rowid, because WITHOUT ROWID
-- stores large rows inefficiently.
CREATE TABLE anarchon_control (
    namespace BLOB    NOT NULL,
    key       BLOB    NOT NULL,
    version   INTEGER NOT NULL,  -- the number of writes
    value     BLOB    NOT NULL,  -- JSON in UTF-8, regardless of the file's encoding
    PRIMARY KEY (namespace, key)
) STRICT;
