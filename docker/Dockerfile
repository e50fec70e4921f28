# Build from the top of the repository: docker build -f docker/Dockerfile -t leveret .

FROM debian:bookworm-slim AS build
SHELL ["/bin/bash", "-euo", "pipefail", "-c"]
WORKDIR /src
# Only the list of packages at first, so that a change of the sources does not install them again.
COPY server/packages.sh server/
RUN . server/packages.sh && install_build_packages && install_cluster_packages && choose_compiler
COPY CMakeLists.txt CMakePresets.json LICENSE ./
COPY protocol protocol
COPY config config
COPY exchange exchange
COPY queue queue
COPY server server
COPY docs/*.md docs/
# For --version: docker build --build-arg COMMIT=$(git rev-parse --short HEAD) ...
ARG COMMIT=
RUN . server/packages.sh && \
    build_broker build/release "-DLEVERET_TESTS=OFF -DLEVERET_CLUSTER=ON -DLEVERET_COMMIT=$COMMIT" leveret leveretctl && \
    strip --strip-unneeded build/release/server/leveret{,ctl}

FROM debian:bookworm-slim
RUN apt-get update -qq && \
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
      ca-certificates libcurl4 libfmt9 libldap-2.5-0 libpcre2-8-0 libsimdjson14 libspdlog1.10 libsqlite3-0 \
      libssl3 libyaml-cpp0.7 && \
    rm -rf /var/lib/apt/lists/* && \
    groupadd --system --gid 999 leveret && \
    useradd --system --uid 999 --gid leveret --no-create-home --home-dir /var/lib/leveret \
      --shell /usr/sbin/nologin leveret && \
    groupadd --non-unique --gid 999 rabbitmq && \
    useradd --system --non-unique --uid 999 --gid 999 --no-create-home --home-dir /var/lib/rabbitmq rabbitmq && \
    install -d /etc/leveret /opt/rabbitmq/sbin && \
    install -d -o leveret -g leveret /etc/rabbitmq /etc/rabbitmq/conf.d && \
    install -d -o leveret -g leveret -m 1777 /var/lib/leveret /var/lib/rabbitmq /var/lib/rabbitmq/mnesia \
      /var/log/rabbitmq /bitnami/rabbitmq/mnesia
COPY docker/entrypoint.sh /usr/local/bin/leveret-entrypoint
COPY --from=build /src/build/release/server/leveret /src/build/release/server/leveretctl /usr/local/bin/
COPY --from=build /src/build/release/server/engine-licences.txt /usr/share/doc/leveret/
COPY --from=build /usr/share/doc/libre2-dev/copyright /usr/share/doc/leveret/copyright.re2
# A library that is missing from the list above shows here, and not when the container starts.
RUN chmod 0755 /usr/local/bin/leveret-entrypoint && leveret --version && \
    for name in rabbitmqctl rabbitmq-diagnostics rabbitmq-plugins rabbitmq-queues rabbitmq-upgrade rabbitmqadmin; do \
      ln -s leveretctl /usr/local/bin/$name; done && \
    for name in rabbitmq-server docker-entrypoint.sh; do ln -s leveret-entrypoint /usr/local/bin/$name; done && \
    ln -s /usr/local/bin/rabbitmq* /opt/rabbitmq/sbin/
# With this variable, `leveret --check-config` finds the container's file without the entry point.
ENV LEVERET_CONFIG_FILE=/etc/leveret/leveret.yaml
# There is no USER: the entry point makes the data the broker's own, and then drops to user 999.
WORKDIR /var/lib/leveret
VOLUME /var/lib/leveret
EXPOSE 1883 5671 5672 5680 8883 15671 15672 15673 15674 15675 15676 15677 15678 15691 15692 61613 61614
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=6s --start-period=30s --retries=3 \
  CMD ["leveret-entrypoint", "ping"]
ENTRYPOINT ["leveret-entrypoint"]
