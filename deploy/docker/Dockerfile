# Two images; docs/operator/install.md shows how to run them. In the root of the repository:
#   docker build --file deploy/docker/Dockerfile --target pbx --tag fipple-pbx .
#   docker build --file deploy/docker/Dockerfile --tag fipple .
FROM rust:1-alpine AS build
RUN apk add --no-cache ca-certificates musl-dev
WORKDIR /fipple
COPY . .
# A static program without `fipple demo`.
RUN cargo build --release --locked --package fipple --bin fipple --no-default-features \
        --features server \
    && mkdir /empty

# A complete phone system: `fipple up` on Alpine's FreeSWITCH. This stage has not been built yet.
FROM alpine:3 AS pbx
# `ls` fails the build if Alpine drops one of the less common modules that fipple requires.
RUN apk add --no-cache freeswitch freeswitch-flite freeswitch-sounds-en-us-callie-8000 \
        freeswitch-sounds-music-8000 jq libcap-utils tini tzdata \
    && cd /usr/lib/freeswitch/mod && ls mod_lua.so mod_xml_cdr.so mod_xml_scgi.so \
    && install -d -m 700 -o 7400 -g 7400 /var/lib/fipple
# The capability is for HTTPS on port 443 of the host's network.
RUN --mount=from=build,source=/fipple/target/release,target=/release \
    cp /release/fipple /usr/bin/ && setcap cap_net_bind_service=ep /usr/bin/fipple
USER 7400:7400
VOLUME /var/lib/fipple
ENV FIPPLE_DATA_DIR=/var/lib/fipple
# The first start generates keys, which can take a minute.
HEALTHCHECK --interval=30s --timeout=10s --start-period=120s \
    CMD fipple switch show --json \
        | jq -en 'input.status | .version and all(.problems[]; .is_critical | not)' || exit 1
# tini reaps the processes that outlive a keeper. Arguments of `docker run` go to `fipple up`.
ENTRYPOINT ["/sbin/tini", "--", "/usr/bin/fipple", "up", "--foreground"]

# The default image: only a node, without a shell or libraries.
FROM scratch
COPY --from=build /fipple/target/release/fipple /usr/bin/fipple
# For ACME, S3, email, webhooks and every other server with TLS.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
# A new volume gets the owner of the directory that it is mounted on. Containers can share a join
# token in /join.
COPY --from=build --chown=7400:7400 /empty /var/lib/fipple
COPY --from=build --chown=7400:7400 /empty /join
USER 7400:7400
VOLUME /var/lib/fipple
ENV FIPPLE_API=0.0.0.0:8000 FIPPLE_LOG_FORMAT=json
EXPOSE 443/tcp 7400/udp 8000/tcp
HEALTHCHECK --interval=10s --timeout=5s --start-period=10s CMD ["/usr/bin/fipple", "status"]
# The node needs up to 20 s to hand its calls and switches to other nodes: run the container with
# --stop-timeout 30.
STOPSIGNAL SIGTERM
ENTRYPOINT ["/usr/bin/fipple"]
CMD ["node"]
