# official: redis:8.8
# base: sid
# conda: redis-server=8.8
# No Debian release has this version, so without a registry it comes from conda-forge.
# scripts/images.sh installs the package into the build context.
ARG BASE
FROM ${BASE}
COPY conda /opt/redis
ENV PATH=/opt/redis/bin:$PATH
WORKDIR /data
EXPOSE 6379
CMD ["redis-server"]
