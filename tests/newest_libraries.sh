#!/usr/bin/env bash
# Builds the broker in build/newest, with the newest Boost, fmt, spdlog and OpenSSL of conda-forge.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/.."
. server/packages.sh
command -v micromamba >/dev/null || { echo "This stage needs micromamba. Put it into PATH." >&2; exit 1; }
prefix=$PWD/build/newest-libraries
channel=(--override-channels --channel conda-forge)

# Each package gets a prefix of its own. In a common one, the solver would pick an old spdlog to suit the newest fmt.
rm -rf "$prefix"
mkdir -p "$prefix"/{include,lib}
for package in spdlog fmt openssl libboost-headers; do
  micromamba create --yes --quiet "${channel[@]}" --prefix "$prefix/$package" "$package"
  basename "$prefix/$package/conda-meta/$package"-[0-9]*.json .json
  for folder in include lib; do
    [ ! -d "$prefix/$package/$folder" ] || cp -a --remove-destination "$prefix/$package/$folder" "$prefix"
  done
done

# Boost's headers come without a file for CMake, so the flag puts them before those of the system.
# A strict build checks the format strings.
CXXFLAGS="-isystem '$prefix/include'" LDFLAGS="-L'$prefix/lib'" CMAKE_PREFIX_PATH=$prefix OPENSSL_ROOT_DIR=$prefix LEVERET_STRICT=ON \
  build_preset debug "$(choose_compiler)" build/newest "-DLEVERET_TESTS=OFF -DCMAKE_CXX_FLAGS_DEBUG=-O0 -DCMAKE_BUILD_RPATH=\$ORIGIN/../../newest-libraries/lib" \
  leveret leveretctl leveret-bench
