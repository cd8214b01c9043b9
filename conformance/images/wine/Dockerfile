# base: trixie
# tier: nightly
# This image is not a server. It runs the Windows programs of tests/windowstest.
ARG BASE
FROM $BASE
RUN apt-get update && apt-get install -y --no-install-recommends wine wine64 && rm -rf /var/lib/apt/lists/*
# Without the overrides, Wine offers to download a .NET runtime and a browser engine.
ENV WINEDLLOVERRIDES=mscoree,mshtml= WINEDEBUG=-all
RUN wine wineboot -i && wineserver -w
