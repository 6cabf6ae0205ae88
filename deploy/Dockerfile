# genomdb and gql in a small image. Built from the root directory of the repository:
#   docker build --file deploy/Dockerfile --tag genomdb:local .
# With `--build-arg BINARIES=prebuilt`, it takes deploy/bin/genomdb instead of compiling.
ARG BINARIES=build

FROM node:26-bookworm-slim AS page
WORKDIR /page
COPY page .
COPY docs /docs
RUN npm ci --omit=dev --ignore-scripts && npm run build

FROM rust:1.100-bookworm AS build
WORKDIR /source
COPY . .
COPY --from=page /page/dist /page
ENV GENOMDB_PAGE=/page
RUN cargo build --release --locked --bin genomdb && install -D target/release/genomdb /out/genomdb

FROM scratch AS prebuilt
COPY deploy/bin /out

FROM $BINARIES AS binaries

FROM debian:bookworm-slim
# The CA certificates are for object stores and HTTPS files, and curl is for the health check.
RUN apt-get update \
    && apt-get install --yes --no-install-recommends ca-certificates curl \
    && rm -r /var/lib/apt/lists/* \
    && groupadd --gid 7400 genomdb \
    && useradd --uid 7400 --gid 7400 --home-dir /state genomdb \
    && install --directory --owner genomdb --group genomdb /data /state /input \
    && ln -s genomdb /usr/local/bin/gql
COPY --from=binaries /out/genomdb /usr/local/bin/
USER 7400:7400
VOLUME /data
ENV GENOMDB_DATA=/data
# The marker that detects an unmounted volume must not be on that volume.
ENV XDG_STATE_HOME=/state
# This address requires tokens, and either a certificate or GENOMDB_INSECURE=true.
ENV GENOMDB_HTTP=0.0.0.0:7480
EXPOSE 7480
# Tests this node alone: a restart does not bring back a quorum.
HEALTHCHECK --interval=10s --timeout=10s --start-period=5m \
    CMD curl -fs --noproxy '*' http://127.0.0.1:7480/healthz || curl -fsk --noproxy '*' https://127.0.0.1:7480/healthz
# SIGTERM, which docker sends, transfers leadership and writes a checkpoint.
ENTRYPOINT ["genomdb"]
CMD ["serve", "--allow-load-from", "/input"]
