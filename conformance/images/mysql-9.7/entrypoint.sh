#!/bin/sh
# Sets up the password and database from the environment, as the official images do,
# and then execs the server.
set -eu
: "${MYSQL_ROOT_PASSWORD:?a password is needed}" "${MYSQL_DATABASE:=}"
{
  printf "CREATE USER IF NOT EXISTS root@'%%' IDENTIFIED BY '%s';\n" "$MYSQL_ROOT_PASSWORD" # unescaped, as in the official image
  echo "GRANT ALL ON *.* TO root@'%' WITH GRANT OPTION;"
  printf "ALTER USER root@localhost IDENTIFIED BY '%s';\n" "$MYSQL_ROOT_PASSWORD" # the socket needs the password too
  [ -z "$MYSQL_DATABASE" ] || echo "CREATE DATABASE IF NOT EXISTS \`$MYSQL_DATABASE\`;"
} >/run/mysqld/init.sql
shift # "mysqld"
exec mysqld --no-defaults --user=mysql --datadir=/var/lib/mysql --mysqlx=0 \
  --socket=/run/mysqld/mysqld.sock --init-file=/run/mysqld/init.sql "$@"
