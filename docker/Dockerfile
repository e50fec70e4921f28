# Build from the top of the repository: docker build -f docker/Dockerfile -t leveret .

FROM debian:bookworm-slim AS build
SHELL ["/bin/bash", "-euo", "pipefail", "-c"]
WORKDIR /src
# Only the list of packages at first, so that a change of the sources does not install them again.
COPY server/packages.sh server/
RUN . server/packages.sh && install_missing "${build_packages[@]}"
COPY CMakeLists.txt CMakePresets.json LICENSE ./
COPY protocol protocol
COPY config config
COPY exchange exchange
COPY queue queue
COPY server server
RUN cmake --preset release -DLEVERET_TESTS=OFF && \
    cmake --build build/release --target leveret leveretctl --parallel "$(nproc)" && \
    strip --strip-unneeded build/release/server/leveret{,ctl}

FROM debian:bookworm-slim
RUN apt-get update -qq && \
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
      libfmt9 libpcre2-8-0 libsimdjson14 libspdlog1.10 libsqlite3-0 libssl3 libyaml-cpp0.7 && \
    rm -rf /var/lib/apt/lists/* && \
    groupadd --system --gid 999 leveret && \
    useradd --system --uid 999 --gid leveret --no-create-home --home-dir /var/lib/leveret \
      --shell /usr/sbin/nologin leveret && \
    install -d /etc/leveret && \
    install -d -o leveret -g leveret -m 0750 /var/lib/leveret
COPY docker/entrypoint.sh /usr/local/bin/leveret-entrypoint
COPY --from=build /src/build/release/server/leveret /src/build/release/server/leveretctl /usr/local/bin/
# A library that is missing from the list above shows here, and not when the container starts.
RUN chmod 0755 /usr/local/bin/leveret-entrypoint && leveret --version
USER leveret
WORKDIR /var/lib/leveret
VOLUME /var/lib/leveret
EXPOSE 5672 15672 15692
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=6s --start-period=30s --retries=3 \
  CMD ["leveret-entrypoint", "ping"]
ENTRYPOINT ["leveret-entrypoint"]
