# base: sid
# The browser for the status page tests. There is no official image.
ARG BASE
FROM ${BASE}
RUN apt-get update -qq \
 && apt-get install -y -qq --no-install-recommends chromium-headless-shell fonts-inter fonts-dejavu-core socat \
 && rm -rf /var/lib/apt/lists/* \
 && useradd --create-home browser
COPY entrypoint.sh /usr/local/bin/
USER browser
EXPOSE 9222
ENTRYPOINT ["entrypoint.sh"]
