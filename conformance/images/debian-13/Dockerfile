# base: trixie
# tier: nightly
# This image is not a server. It is the machine on which scripts/readme.sh runs the README's
# commands: it has an ordinary user, and no C compiler.
ARG BASE
FROM ${BASE}
RUN apt-get update -qq \
 && apt-get install -y -qq --no-install-recommends git make \
 && rm -rf /var/lib/apt/lists/* \
 && useradd --create-home reader
USER reader
WORKDIR /home/reader
