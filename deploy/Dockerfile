# genomdb and gql in a small image. Built from the root directory of the repository:
#   docker build --file deploy/Dockerfile --tag genomdb:local .
FROM node:22-bookworm-slim AS page
WORKDIR /page
COPY page .
RUN npm ci --omit=dev --ignore-scripts && npm run build

FROM rust:1.95-bookworm AS build
WORKDIR /source
COPY . .
COPY --from=page /page/dist /page
ENV GENOMDB_PAGE=/page
RUN cargo build --release --locked --bin genomdb --bin gql

FROM debian:bookworm-slim
RUN useradd --system --uid 7400 --home-dir /data genomdb && install --directory --owner genomdb /data
COPY --from=build /source/target/release/genomdb /source/target/release/gql /usr/local/bin/
USER genomdb
VOLUME /data
ENV GENOMDB_DATA=/data
# SIGTERM, which docker sends, transfers leadership and writes a checkpoint.
ENTRYPOINT ["genomdb"]
CMD ["serve"]
