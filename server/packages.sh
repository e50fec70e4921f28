# What a build needs, and how to get it. Sourced by the run scripts.
#
# A requirement is a package of apt, or alternatives such as 'new>=2.0|old'. The first alternative
# that the system offers in the given version is installed.

build_packages=(
  'g++>=4:12' 'cmake>=3.25' ninja-build ccache libjemalloc2 pkg-config
  'libboost-dev>=1.81|libboost1.81-dev' libspdlog-dev libyaml-cpp-dev libssl-dev libpcre2-dev
  libre2-dev libsqlite3-dev libsimdjson-dev zlib1g-dev 'libcurl4-openssl-dev>=7.85' libldap-dev libjs-dygraphs
)
# The same as rust-version in server/ha/cluster/engine/Cargo.toml.
rust_version=1.85

# Sets LEVERET_CLUSTER and LEVERET_STRICT to ON or OFF, or says that one of them has a typo.
read_switches() {
  local name value
  for name in LEVERET_CLUSTER LEVERET_STRICT; do
    value=${!name:-}
    case ${value^^} in
      ON | 1 | TRUE | YES) export "$name=ON" ;;
      OFF | 0 | FALSE | NO | "") export "$name=OFF" ;;
      *) echo "$name is '$value'. Set it to ON or OFF." >&2; return 1 ;;
    esac
  done
}

# is_at_least VERSION WANTED
is_at_least() { [ -n "$1" ] && printf '%s\n' "$2" "$1" | sort -C -V; }

# version_of PROGRAM: the first version number in what --version prints; nothing if it is not there.
version_of() { "$1" --version 2>/dev/null | grep -oE '[0-9]+(\.[0-9]+)+' | sed -n 1p || true; }

# need_program PROGRAM VERSION
need_program() {
  local found
  found=$(version_of "$1")
  is_at_least "$found" "$2" && return 0
  echo "Leveret needs $1 $2 or later, but found ${found:-none} in PATH. Install it and try again." >&2
  return 1
}

installed_version() {
  dpkg-query -W -f='${db:Status-Status} ${Version}\n' "$1" 2>/dev/null | sed -n 's/^installed //p' | sed -n 1p || true
}
offered_version() { LC_ALL=C apt-cache policy "$1" 2>/dev/null | sed -n 's/^  Candidate: \([0-9]\)/\1/p' | sed -n 1p || true; }

# choose_package REQUIREMENT VERSION_FUNCTION: prints the first alternative whose version is high enough.
choose_package() {
  local alternative version
  for alternative in ${1//|/ }; do
    version=$("$2" "${alternative%%>=*}")
    [ -n "$version" ] || continue
    if [[ $alternative != *'>='* ]] || dpkg --compare-versions "$version" ge "${alternative##*>=}"; then
      echo "${alternative%%>=*}"
      return 0
    fi
  done
  return 1
}

# list_packages REASON REQUIREMENT...
list_packages() {
  {
    echo "$1"
    printf '  %s\n' "${@:2}" | sed 's/>=\([0-9]:\)\?/ >= /g; s/|/, or /g'
    echo "Continuing in case they are installed already."
  } >&2
}

# install_missing REQUIREMENT...: asks apt only when something is not there yet. What cannot be
# installed is listed and is no error, because it may be there without a package.
install_missing() {
  local missing=() chosen=() unavailable=() requirement package sudo=()
  if ! command -v apt-get >/dev/null; then
    list_packages "This system has no apt. These Debian packages, or your system's equivalents, are needed:" "$@"
    return 0
  fi
  for requirement in "$@"; do
    choose_package "$requirement" installed_version >/dev/null || missing+=("$requirement")
  done
  [ ${#missing[@]} -gt 0 ] || return 0
  if [ "$(id -u)" -ne 0 ]; then
    sudo=(sudo)
    if ! command -v sudo >/dev/null || ! sudo true; then
      list_packages "These packages are missing, and installing them needs root or sudo:" "${missing[@]}"
      return 0
    fi
  fi
  # One broken source must not keep packages of the others away.
  [ -n "${apt_lists_updated:-}" ] || "${sudo[@]}" apt-get -o DPkg::Lock::Timeout=300 update -qq >&2 || true
  apt_lists_updated=1
  for requirement in "${missing[@]}"; do
    if package=$(choose_package "$requirement" offered_version); then
      chosen+=("$package")
    else
      unavailable+=("$requirement")
    fi
  done
  [ ${#unavailable[@]} -eq 0 ] || list_packages "These packages are needed, but apt does not offer them:" "${unavailable[@]}"
  [ ${#chosen[@]} -gt 0 ] || return 0
  echo "installing: ${chosen[*]}" >&2
  "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=300 -o Dpkg::Use-Pty=0 \
    install -y -qq --no-install-recommends "${chosen[@]}" >/dev/null ||
    list_packages "apt could not install these packages:" "${chosen[@]}"
}

# CMake checks the compiler's version and the libraries, also before it compiles anything.
install_build_packages() {
  local compiler=${CXX:-c++}
  install_missing "${build_packages[@]}" && need_program cmake 3.25 && need_program ninja 1.10 &&
    need_program pkg-config 0.29 || return 1
  command -v "${compiler%% *}" >/dev/null && return 0
  echo "Leveret needs GCC 12, Clang 14 or later, but found no $compiler. Install one, or set CXX to it." >&2
  return 1
}

# For -DLEVERET_CLUSTER=ON. A Rust that is new enough may come from elsewhere, such as rustup.
install_cluster_packages() {
  install_missing protobuf-compiler ca-certificates || return 1
  if ! is_at_least "$(version_of cargo)" $rust_version; then
    install_missing "cargo>=$rust_version|cargo-web>=$rust_version|cargo-$rust_version" || return 1
    # Ubuntu keeps its newer versions of Rust outside PATH.
    [ ! -d /usr/lib/rust-$rust_version/bin ] || PATH=/usr/lib/rust-$rust_version/bin:$PATH
    hash -r
  fi
  need_program cargo $rust_version && need_program rustc $rust_version && need_program protoc 3.1
}

# Prints the MiB of memory that a build may use: what is available, within the limit of a container.
build_memory_mib() {
  local mib limit
  mib=$(awk '/^MemAvailable:/ { print int($2 / 1024) }' /proc/meminfo)
  limit=$(cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes 2>/dev/null | sed -n 1p || true)
  if [[ $limit =~ ^[0-9]+$ ]] && ((limit / 1048576 < mib)); then mib=$((limit / 1048576)); fi
  echo "$mib"
}

# Prints the compiler for a new build directory. Clang needs less time than GCC, and half the memory.
choose_compiler() {
  local clang=clang++-19
  if [ -n "${CXX:-}" ]; then echo "$CXX"; return; fi
  if ! command -v $clang >/dev/null && [ -n "$(offered_version clang-19)" ]; then install_missing clang-19; fi
  # Clang uses the library of the newest GCC on the system, whose headers may not be installed.
  if $clang -x c++ -fsyntax-only - <<<'#include <version>' 2>/dev/null; then echo $clang; else echo c++; fi
}

# job_memory_mib COMPILER BATCHES: what one compiler job needs in a release build.
job_memory_mib() {
  local mib
  case $2 in few) mib=3000 ;; many) mib=1500 ;; *) echo 1400; return ;; esac
  if [[ $1 = *clang* ]]; then echo $mib; else echo $((2 * mib)); fi
}

# choose_batches COMPILER MEMORY_MIB: prints the value of LEVERET_BATCHES that builds fastest on this machine.
choose_batches() {
  if (($(nproc) >= 4 && $2 >= 4 * $(job_memory_mib "$1" many))); then
    echo many
  elif (($2 >= $(job_memory_mib "$1" few))); then
    echo few
  else
    echo library
  fi
}

# cached_setting DIRECTORY NAME: the value of a CMake variable; nothing in a new build directory.
cached_setting() { sed -n "s/^$2:[A-Z]*=//p" "$1/CMakeCache.txt" 2>/dev/null || true; }

# build_preset PRESET COMPILER DIRECTORY OPTIONS TARGET...: builds with as many jobs as the cores and the memory allow.
# OPTIONS are for CMake. The variable LEVERET_BATCHES overrides the choice of batches.
build_preset() {
  local memory batches jobs log options
  memory=$(build_memory_mib)
  # Sanitizers make the code much larger.
  [[ $1 != ?san && $1 != fuzz ]] || memory=$((memory * 2 / 3))
  # Available memory changes, and another kind of batch would compile everything again.
  batches=$(cached_setting "$3" LEVERET_BATCHES)
  if [ -z "$batches" ] || ((memory < $(job_memory_mib "$2" "$batches"))); then batches=$(choose_batches "$2" "$memory"); fi
  batches=${LEVERET_BATCHES:-$batches}
  jobs=$((memory / $(job_memory_mib "$2" "$batches")))
  ((jobs <= $(nproc))) || jobs=$(nproc)
  ((jobs >= 1)) || jobs=1
  read -ra options <<<"$4"
  log=$(CXX=$2 cmake --preset "$1" -B "$3" -DLEVERET_BATCHES="$batches" -DLEVERET_STRICT="${LEVERET_STRICT:-OFF}" \
    "${options[@]}" 2>&1) || {
    echo "$log"
    # CMake would remember the compiler and the libraries that it has just refused.
    rm -rf "$3/CMakeCache.txt" "$3"/CMakeFiles/[0-9]*
    return 1
  }
  cmake --build "$3" -j "$jobs" --target "${@:5}" -- -k 0
}

# build_broker DIRECTORY OPTIONS TARGET...: a release build in the least time.
build_broker() {
  local compiler
  compiler=$(cached_setting "$1" CMAKE_CXX_COMPILER)
  if [ -z "$compiler" ]; then
    compiler=$(choose_compiler)
  elif [ -n "${CXX:-}" ] && [ ! "$(command -v "${CXX%% *}")" -ef "$compiler" ]; then
    echo "$1 keeps its compiler $compiler. Delete that folder to build with $CXX." >&2
  fi
  build_preset release "$compiler" "$@"
}
