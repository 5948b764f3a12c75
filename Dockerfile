# The image of a node, built from this source tree; see docs/containers.md.
FROM debian:12-slim AS build
WORKDIR /src
COPY . .
RUN scripts/package

FROM debian:12-slim
RUN --mount=from=build,source=/src/dist,target=/packages \
    groupadd --system --gid 999 ilion && \
    useradd --system --uid 999 --gid ilion --home-dir /var/lib/ilion ilion && \
    apt-get update && \
    DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends /packages/ilion_*.deb && \
    rm -rf /var/lib/apt/lists/* && \
    chmod -R a+rwX /etc/ilion /var/lib/ilion /var/log/ilion
COPY containers/docker-entrypoint.sh /usr/local/bin/

ENV CASSANDRA_CONF=/etc/ilion
VOLUME /var/lib/ilion
# Internode, management, CQL and Thrift.
EXPOSE 7000 7199 9042 9160
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["cassandra", "-f"]
