# base: sid
# like: postgres-18
# A server whose clock is an hour ahead, or offset by the value in /clock at startup. Only
# differing clocks can show whether a lease expires by the server's clock or the client's.
# No official image supports this.
ARG BASE
FROM ${BASE}
# This step is the same as in postgres-18, so that the images share its layer.
RUN apt-get update -qq \
 && apt-get install -y -qq --no-install-recommends postgresql-common \
 && sed -i 's/^#\?create_main_cluster.*/create_main_cluster = false/' /etc/postgresql-common/createcluster.conf \
 && apt-get install -y -qq --no-install-recommends postgresql-18 postgresql-client-18 \
 && rm -rf /var/lib/apt/lists/*
RUN apt-get update -qq \
 && apt-get install -y -qq --no-install-recommends libfaketime \
 && rm -rf /var/lib/apt/lists/*
ENV PATH=/usr/lib/postgresql/18/bin:$PATH PGDATA=/var/lib/postgresql/data
ENV SERVER_PRELOAD=/usr/lib/x86_64-linux-gnu/faketime/libfaketime.so.1 FAKETIME=+1h FAKETIME_DONT_FAKE_MONOTONIC=1
COPY entrypoint.sh /usr/local/bin/
EXPOSE 5432
ENTRYPOINT ["entrypoint.sh"]
CMD ["postgres"]
