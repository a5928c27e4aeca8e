# For the folder that `odradek new` writes. The full image has git, which a dependency may need.
FROM node:26 AS build
WORKDIR /source
COPY . .
RUN npm install --no-audit --no-fund
RUN npm run build && npm prune --omit=dev --no-audit --no-fund

FROM node:26-slim
WORKDIR /app
COPY --from=build /source/. .
RUN mkdir /data && chown node /data
USER node
ENV NODE_ENV=production
ENV HOST=0.0.0.0
ENV PORT=3000
ENV DATA_DIR=/data
VOLUME /data
EXPOSE 3000
HEALTHCHECK --interval=10s --timeout=5s --start-period=40s CMD ["node", "-e", "fetch(`http://127.0.0.1:${process.env.PORT}/readyz`).then(({ ok }) => process.exit(ok ? 0 : 1))"]
# Without npm in between, so that the server gets SIGTERM.
CMD ["node", "server.js"]
