# official: postgres:14
# base: sid
# like: postgres-18
# conda: postgresql=14
# The oldest supported version. No Debian release has it, so without a registry it comes from
# conda-forge: scripts/images.sh installs the package into the build context.
ARG BASE
FROM ${BASE}
COPY conda /opt/postgres
RUN useradd --system --user-group postgres
ENV PATH=/opt/postgres/bin:$PATH PGDATA=/var/lib/postgresql/data LANG=C.UTF-8
COPY entrypoint.sh /usr/local/bin/
EXPOSE 5432
ENTRYPOINT ["entrypoint.sh"]
CMD ["postgres"]
