# `cargo xtask dist` writes the same image without Docker: it runs the same script, and reads the last stage.
FROM rust:1.95-bookworm AS build
RUN apt-get update && apt-get install -y --no-install-recommends busybox ca-certificates netcat-openbsd tzdata
WORKDIR /source
COPY . .
RUN cargo build --locked --profile dist -p oxkeeper \
    && cargo xtask dist --binary target/dist/oxkeeper \
    && deploy/image/assemble.sh dist/oxkeeper-*-bin /image

FROM scratch
COPY --from=build /image /
LABEL org.opencontainers.image.title=Oxkeeper
ENV PATH=/usr/local/bin:/opt/oxkeeper/bin:/usr/bin:/bin
# The user of the official image and of Confluent's. A number, so that Kubernetes can see that it is not root.
# Without a group, it gets both of its groups.
USER 1000
WORKDIR /opt/oxkeeper
# Those images declare these too. Compose hands an anonymous volume on only to an image that declares it.
VOLUME /data /datalog /var/lib/zookeeper/data /var/lib/zookeeper/log
EXPOSE 2181 2888 3888 8080
HEALTHCHECK --interval=10s --timeout=10s --start-period=60s CMD ["/usr/local/bin/healthcheck"]
ENTRYPOINT ["/docker-entrypoint.sh"]
CMD ["oxkeeper", "server", "--from-env"]
