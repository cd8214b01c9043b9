#!/bin/sh
# Sets up the password and database from the environment, as the official images do,
# and then execs the server.
set -eu
: "${MARIADB_ROOT_PASSWORD:?a password is needed}" "${MARIADB_DATABASE:=}"
quoted=$(printf '%s' "$MARIADB_ROOT_PASSWORD" | sed "s/[\\\\']/\\\\&/g")
{
  printf "CREATE USER IF NOT EXISTS root@'%%' IDENTIFIED BY '%s';\n" "$quoted"
  echo "GRANT ALL ON *.* TO root@'%' WITH GRANT OPTION;"
  printf "ALTER USER root@localhost IDENTIFIED BY '%s';\n" "$quoted" # the socket needs the password too
  [ -z "$MARIADB_DATABASE" ] || echo "CREATE DATABASE IF NOT EXISTS \`$MARIADB_DATABASE\`;"
} >/run/mysqld/init.sql
shift # "mariadbd"
[ ! -s /clock ] || export FAKETIME="$(cat /clock)" # set for this start by who tests
exec ${SERVER_PRELOAD:+env LD_PRELOAD="$SERVER_PRELOAD"} mariadbd --no-defaults --user=mysql --datadir=/var/lib/mysql \
  --bind-address=0.0.0.0 --socket=/run/mysqld/mysqld.sock --init-file=/run/mysqld/init.sql "$@"
