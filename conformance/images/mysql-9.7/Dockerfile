# official: mysql:9.7
# base: sid
ARG BASE
FROM ${BASE}
RUN apt-get update -qq \
 && apt-get install -y -qq --no-install-recommends mysql-server-core mysql-client-core \
 && rm -rf /var/lib/apt/lists/*
RUN useradd --system mysql && install -d -o mysql /run/mysqld /var/lib/mysql /var/lib/mysql-files \
 && mysqld --no-defaults --initialize-insecure --user=mysql --datadir=/var/lib/mysql \
 && rm /var/lib/mysql/auto.cnf # each container draws its own server_uuid
COPY entrypoint.sh /usr/local/bin/
EXPOSE 3306
ENTRYPOINT ["entrypoint.sh"]
CMD ["mysqld"]
