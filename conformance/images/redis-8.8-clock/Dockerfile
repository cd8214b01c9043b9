# like: redis-8.8
# tier: nightly
# A server whose clock is an hour ahead, or offset by the seconds in /clock at startup.
# No official image supports this, so clock.c is added to redis-8.8, whether pulled or built.
ARG BASE
FROM ${BASE} AS build
# make clean-images finds this stage, which has no tag, by its label.
LABEL anarchon.build-stage=redis-8.8-clock
RUN apt-get update -qq \
 && apt-get install -y -qq --no-install-recommends gcc libc6-dev \
 && rm -rf /var/lib/apt/lists/*
COPY clock.c /
RUN gcc -O2 -Wall -Werror -shared -fPIC -o /clock.so /clock.c

FROM ${BASE}
COPY --from=build /clock.so /
RUN printf +3600 >/clock
ENV LD_PRELOAD=/clock.so
