# official: valkey/valkey:9
# base: sid
# tier: nightly
ARG BASE
FROM ${BASE}
RUN apt-get update -qq \
 && apt-get install -y -qq --no-install-recommends valkey-server valkey-tools \
 && rm -rf /var/lib/apt/lists/*
WORKDIR /data
EXPOSE 6379
CMD ["valkey-server"]
