# official: mariadb:11.8
# base: trixie
ARG BASE
FROM ${BASE}
RUN apt-get update -qq \
 && apt-get install -y -qq --no-install-recommends mariadb-server \
 && rm -rf /var/lib/apt/lists/* /var/lib/mysql \
 && install -d -o mysql /run/mysqld /var/lib/mysql \
 && mariadb-install-db --no-defaults --user=mysql --datadir=/var/lib/mysql --skip-test-db >/dev/null
COPY entrypoint.sh /usr/local/bin/
EXPOSE 3306
ENTRYPOINT ["entrypoint.sh"]
CMD ["mariadbd"]
