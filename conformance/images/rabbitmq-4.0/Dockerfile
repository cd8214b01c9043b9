# official: rabbitmq:4.0
# base: trixie
# tier: nightly
ARG BASE
FROM ${BASE}
RUN apt-get update -qq \
 && apt-get install -y -qq --no-install-recommends rabbitmq-server \
 && rm -rf /var/lib/apt/lists/* \
 && echo 'loopback_users = none' > /etc/rabbitmq/rabbitmq.conf
# The broker itself is process 1, so that it gets the signal to stop: the package's
# wrapper and su in between would not pass it on.
ENV RABBITMQ_NODENAME=rabbit@localhost RUNNING_UNDER_SYSTEMD=true
USER rabbitmq
WORKDIR /var/lib/rabbitmq
EXPOSE 5672
CMD ["/usr/lib/rabbitmq/bin/rabbitmq-server"]
