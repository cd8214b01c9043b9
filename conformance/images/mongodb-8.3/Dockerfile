# official: mongo:8.3
# base: sid
# conda: mongodb=8.3
# Debian does not package MongoDB, so without a registry it comes from conda-forge.
# scripts/images.sh installs the package into the build context.
ARG BASE
FROM ${BASE}
COPY conda /opt/mongodb
ENV PATH=/opt/mongodb/bin:$PATH
RUN mkdir -p /data/db
EXPOSE 27017
CMD ["mongod", "--bind_ip_all"]
