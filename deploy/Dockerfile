# The image of a host: the pure-Go build and nothing else, for a user without rights and a root that nobody writes to.
#
#   docker build -f deploy/Dockerfile -t parley .
#   docker run --read-only -v /etc/parley:/etc/parley:ro parley
#
# There is no shell and no Go in it: plugins are .wasm files, which parley plugin build makes. Message types with valid_xml are refused, since libxml2 is not there.
#
# So that a new container compiles nothing, derive an image from the output of parley build --out dist:
#
#   FROM parley
#   COPY --chown=65532:65532 dist /app
#   ENV XDG_CACHE_HOME=/app/cache
#   RUN ["/parley", "build", "-f", "/app/parley.yaml", "--cache", "/app/cache/parley"]
#   CMD ["serve", "-f", "/app/parley.yaml", "--log-format", "json"]
FROM golang:1.27 AS build
# Go's own zone rules are as old as its release, and the base image's may be too.
RUN apt-get update && apt-get install -y tzdata tzdata-legacy
WORKDIR /src
COPY . .
ARG VERSION=
ARG COMMIT=
RUN CGO_ENABLED=0 go build -ldflags "-s -w -X main.stamped=$VERSION -X main.stampedCommit=$COMMIT" -o /out/parley ./cmd/runtime

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build /usr/share/zoneinfo /usr/share/zoneinfo
COPY --from=build /out/parley /parley
USER 65532:65532
EXPOSE 9465
ENTRYPOINT ["/parley"]
CMD ["serve", "-f", "/etc/parley/parley.yaml", "--log-format", "json"]
