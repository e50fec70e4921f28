# Installs what the stages need. Nothing here starts a service.
# shellcheck shell=bash disable=SC2154

# install_for_stages STAGE...
install_for_stages() {
  local name libraries packages=(python3 libgtest-dev librapidcheck-dev)
  for name in "$@"; do
    case $name in
      wire* | conservation | pressure | bystanders* | docs | crash* | kill* | power-cut* | cluster* | operations | ui | newest-libraries)
        packages+=(python3-qpid-proton) ;;&
      amqp10-clients) packages+=(gcc python3-dev python3-venv golang-go ca-certificates default-jdk-headless maven) ;;
      build-asan | build-fuzz) packages+=(clang-19 lld-19 llvm-19 libclang-rt-19-dev) ;;
      build-dev) packages+=(clang-19 lld-19) ;;
      scripts | wire* | conservation | pressure | bystanders* | docs | crash* | python-clients | cluster* | operations | ui | newest-libraries)
        packages+=(python3-pytest python3-pytest-timeout python3-pika python3-jwt python3-cryptography openssl) ;;&
      scripts) packages+=(git) ;;
      docs) packages+=(curl python3-jsonschema python3-yaml) ;;
      wire* | newest-libraries) packages+=(gcc mount util-linux iproute2 mosquitto-clients python3-paho-mqtt python3-stomp) ;;
      python-clients | operations) packages+=(python3-amqp python3-kombu python3-aio-pika python3-celery) ;;&
      other-clients | cluster* | operations)
        packages+=(gcc librabbitmq-dev amqp-tools golang-go golang-github-rabbitmq-amqp091-go-dev ruby-bunny
          default-jdk-headless librabbitmq-client-java php-cli php-amqp php-amqplib php-mbstring python3-aio-pika) ;;&
      ui) packages+=(chromium fonts-dejavu-core mosquitto-clients) ;;&
      operations | format | lint*) packages+=(python3-venv) ;;&
      node-packages)
        is_at_least "$(version_of node)" 18.18 || packages+=('nodejs>=18.18')
        command -v npm >/dev/null || packages+=(npm)
        ;;&
      lint*) packages+=(clang-tidy-19 shellcheck git mypy) ;;
      slapd) packages+=(ldap-utils) ;;
      instructions) packages+=(valgrind) ;;
      installed | first-start) packages+=(dpkg-dev file patchelf amqp-tools) ;;
      chart) packages+=(python3-pytest python3-pytest-timeout python3-pika python3-yaml openssl) ;;
      crash) packages+=(gcc mount util-linux) ;;
      power-cut-rig) packages+=(python3-pytest python3-pytest-timeout) ;;&
      power-cut* | cluster* | damage | disk-faults | containers | pressure)
        packages+=(strace e2fsprogs xfsprogs btrfs-progs mount util-linux iproute2 nftables) ;;
    esac
  done
  ! is_full_run || packages+=(libbenchmark-dev)
  mapfile -t packages < <(printf '%s\n' "${packages[@]}" | sort -u)
  install_build_packages && install_missing "${packages[@]}" && need_program /usr/bin/python3 3.11 || return 1
  for name in mosquitto slapd; do
    [[ " $* " = *" $name "* ]] || continue
    mapfile -t libraries < <(libraries_of $name)
    install_missing "${libraries[@]}"
  done
  if [[ " $* " = *" build"* ]] && { is_full_run || [ "$LEVERET_CLUSTER" = ON ]; }; then
    install_cluster_packages || return 1
  fi
  if [[ " $* " = *" lint "* ]] && ! cargo clippy --version >/dev/null 2>&1; then
    if [ -n "$(installed_version cargo-web)" ]; then install_missing rust-web-clippy; else install_missing rust-clippy; fi
  fi
  if [[ " $* " = *" node-packages "* ]]; then need_program node 18.18; fi
}

npm_install() { npm ci --prefix "$1" --no-audit --no-fund --loglevel=error; }

# python_tool NAME VERSION: puts a program of PyPI on the PATH, for versions that not every Debian release has.
python_tool() {
  if [ ! -x "build/tools/$1/bin/$1" ]; then
    /usr/bin/python3 -m venv "build/tools/$1" && "build/tools/$1/bin/pip" install --quiet "$1==$2" || return 1
  fi
  PATH=$root/build/tools/$1/bin:$PATH
}

use_programs() { PATH=$root/build/programs/bin:$PATH; }

# download_package PACKAGE [PREFERRED]: prints the path of the file, in build/programs. Installing the package would
# start a server. Newer systems have the program in the package PREFERRED instead.
download_package() (
  mkdir -p build/programs/{bin,lists/partial} && cd build/programs || exit 1
  # Lists of its own need no root.
  apt=(apt-get -qq -o "Dir::State::Lists=$PWD/lists" -o "Dir::Cache=$PWD/lists")
  "${apt[@]}" update >&2
  if [ $# -gt 1 ] && "${apt[@]}" download "$2" >/dev/null 2>&1; then set -- "$2"; fi
  rm -f "$1"_*.deb
  "${apt[@]}" download "$1" >&2 && echo "$PWD/$1"_*.deb
)

# unpack_program PACKAGE PATH [PREFERRED]: puts one program of a package into build/programs/bin.
unpack_program() (
  use_programs
  ! PATH=$PATH:/usr/sbin command -v "${2##*/}" >/dev/null || exit 0
  file=$(download_package "$1" "${@:3}") && dpkg-deb --fsys-tarfile "$file" | tar -xO "$2" >build/programs/unpacked &&
    install build/programs/unpacked "build/programs/bin/${2##*/}"
)

# The tests need its schemas and modules too.
unpack_slapd() {
  local file
  [ -d build/programs/slapd ] && return 0
  file=$(download_package slapd) && dpkg-deb --extract "$file" build/programs/slapd.new &&
    mv build/programs/slapd{.new,}
}

unpack_mosquitto() { unpack_program mosquitto ./usr/sbin/mosquitto; }

# libraries_of PACKAGE: what the unpacked program loads. That differs between Debian's releases.
libraries_of() { LC_ALL=C apt-cache depends "$1" 2>/dev/null | sed -n 's/^ *Depends: \(lib.*\)/\1/p'; }
