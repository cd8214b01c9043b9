# official: nats:2.10-alpine
# The suite runs commands in the container, and only the alpine variant has a shell.
# base: trixie
# tier: nightly
ARG BASE
FROM ${BASE}
RUN apt-get update -qq \
 && apt-get install -y -qq --no-install-recommends nats-server \
 && rm -rf /var/lib/apt/lists/*
EXPOSE 4222
ENTRYPOINT ["nats-server"]
