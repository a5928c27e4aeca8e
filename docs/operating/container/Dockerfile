# An image that can replace a Kafka image: it listens on every interface, reads Kafka's KAFKA_* variables and stores its
# data in a volume.
#   docker build --file docs/operating/container/Dockerfile --tag odradek .
FROM node:26-slim AS build
WORKDIR /source
COPY . .
RUN npm ci --no-audit --no-fund
RUN mkdir packed && npm pack --pack-destination packed

FROM node:26-slim
COPY --from=build /source/packed /tmp/packed
RUN npm install --global /tmp/packed/*.tgz && rm -r /tmp/packed
COPY docs/operating/container/server.properties /etc/odradek/server.properties
COPY docs/operating/container/health.mjs /etc/odradek/health.mjs
RUN mkdir /var/lib/odradek && chown node /var/lib/odradek
USER node
# Environment variables override the keys in this file.
ENV ODRADEK_CONFIG=/etc/odradek/server.properties
VOLUME /var/lib/odradek
EXPOSE 9092 9094
HEALTHCHECK --interval=10s --timeout=5s --start-period=30s CMD ["node", "/etc/odradek/health.mjs"]
STOPSIGNAL SIGTERM
CMD ["odradek", "up"]
