# What a build needs from Debian 12, and how to get it. Sourced by the run scripts.

build_packages=(
  g++ cmake ninja-build ccache pkg-config
  libboost1.81-dev libspdlog-dev libyaml-cpp-dev libssl-dev libpcre2-dev
  libsqlite3-dev libsimdjson-dev zlib1g-dev libjs-dygraphs
)

# For -DLEVERET_CLUSTER=ON. A cargo that is new enough may come from elsewhere.
install_cluster_packages() {
  install_missing protobuf-compiler ca-certificates || return 1
  local version
  version=$(cargo --version 2>/dev/null | cut -d' ' -f2) || true
  dpkg --compare-versions "${version:-0}" ge 1.88 || install_missing rustc-web cargo-web
}

# install_missing PACKAGE...: asks apt only when something is not there yet.
install_missing() {
  local missing=() package sudo=()
  for package in "$@"; do
    dpkg-query -W -f='${Status}\n' "$package" 2>/dev/null | grep -q '^install ok installed' ||
      missing+=("$package")
  done
  [ ${#missing[@]} -eq 0 ] && return 0
  [ "$(id -u)" -eq 0 ] || sudo=(sudo)
  echo "installing: ${missing[*]}" >&2
  "${sudo[@]}" apt-get -o DPkg::Lock::Timeout=300 update -qq >&2
  "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=300 \
    install -y -qq --no-install-recommends "${missing[@]}" >&2
}
