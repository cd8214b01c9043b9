#!/usr/bin/python3
"""Modifies the database directly, as a future version of the plugin might. The conformance
suite runs this script with the plugin's options on stdin and the action as the argument."""

import json
import sqlite3
import sys

db = sqlite3.connect(json.load(sys.stdin)["path"], timeout=10)
tables = [name for (name,) in db.execute("SELECT name FROM sqlite_master WHERE type = 'table' AND name != 'meta'")]
what = sys.argv[1]
if what == "dump":
    for table in ["meta", *tables]:
        for row in db.execute(f"SELECT * FROM {table}"):
            print(table, row)
elif what == "unknown":
    for table in tables:
        db.execute(f"ALTER TABLE {table} ADD COLUMN later TEXT")
        db.execute(f"UPDATE {table} SET later = 'later {table} ' || rowid")
        for (later,) in db.execute(f"SELECT later FROM {table}"):
            print(later)
elif what == "newer":
    db.execute("UPDATE meta SET value = value + 1 WHERE key = 'format'")
elif what == "damage":
    for table in tables:
        damaged = db.execute(f"UPDATE {table} SET token = NULL").rowcount
        print(f"{table}: removed the token of {damaged} rows")
else:
    sys.exit(f"unknown argument {what!r}; it must be dump, unknown, newer or damage")
db.commit()
db.close()
