# The millrace command as an image. In the root of the repository:
#     docker build -f deploy/Dockerfile --build-arg REVISION=$(git rev-parse HEAD) -t millrace .
ARG NODE_IMAGE=node:24-trixie-slim

FROM ${NODE_IMAGE} AS build
WORKDIR /src
COPY . .
# The build context has no repository, so the commit is an argument.
ARG REVISION
RUN [ -z "${REVISION}" ] || echo "${REVISION}" > release/commit.txt
# The published package, with the versions of the lockfile. pnpm installs only what the package is built from.
RUN npx -y pnpm@12 install --frozen-lockfile --filter millrace \
 && node release/scripts/build.mjs \
 && npx -y pnpm@12 --filter millrace deploy --prod --ignore-scripts /opt/millrace \
 && chmod +x /opt/millrace/program/main.js

FROM ${NODE_IMAGE}
ARG VERSION=0.8.0-dev
ARG REVISION=unknown
LABEL org.opencontainers.image.title="Millrace" \
      org.opencontainers.image.description="A replicated event log and message queue" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"

# A new volume takes over the owner of the folder on which it is mounted: /data holds the node, /tls its certificates.
RUN ln -s /opt/millrace/program/main.js /usr/local/bin/millrace \
 && install -d -o 10001 -g 10001 -m 0700 /data /tls
COPY --from=build /opt/millrace /opt/millrace
COPY deploy/healthcheck.mjs /opt/millrace/healthcheck.mjs

USER 10001:10001
# Without the setting dataDir, a node keeps its data in ./millrace-data.
WORKDIR /data
VOLUME /data
EXPOSE 7070 7080 7090
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=10s --start-period=10s --retries=6 \
  CMD ["node", "/opt/millrace/healthcheck.mjs", "127.0.0.1:7090/livez"]
ENTRYPOINT ["millrace"]
CMD ["serve"]
