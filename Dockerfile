# The image of a node, built from this source tree; see docs/start/containers.md.
FROM debian:12 AS build
WORKDIR /src
COPY . .
RUN scripts/package image

# scripts/package applies the same lines to dist/ilion-VERSION-image.tar.
FROM scratch
COPY --from=build /src/build-package/root /
ENV PATH=/opt/ilion/bin:/usr/local/bin:/usr/bin
ENV CASSANDRA_CONF=/etc/cassandra
ENV CASSANDRA_LOG_DIR=/var/log/cassandra
ENV ILION_DATA_DIR=/var/lib/cassandra
VOLUME /var/lib/cassandra
# Internode, management, CQL and Thrift.
EXPOSE 7000 7199 9042 9160
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["cassandra", "-f"]
