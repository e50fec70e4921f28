#!/usr/bin/env bash
# usage: release.sh [--from BUILD] [OUTPUT]
# Writes the Debian package, a tarball and SHA256SUMS to OUTPUT, by default build/dist.
# It builds the broker with clustering. With --from, it packages the directory BUILD and compiles nothing.
set -euo pipefail
umask 022
root=$(realpath "$(dirname "$(readlink -f "$0")")/../..")
# shellcheck source=server/packages.sh
. "$root/server/packages.sh"

fail() {
  echo "$1" >&2
  exit 1
}

# packages_of FILE...: asks dpkg only once, because each search reads all of its lists.
packages_of() {
  local files file owners
  mapfile -t files < <(realpath "$@")
  # dpkg may know a file by its path from before /lib was merged into /usr.
  owners=$(dpkg-query --search "${files[@]}" "${files[@]#/usr}" 2>/dev/null) || true
  for file in "${files[@]}"; do
    grep -F -e ": $file" -e ": ${file#/usr}" <<<"$owners" | sed -n '$s/: .*//p' ||
      fail "$file belongs to no Debian package, so its licence is unknown."
  done
}

# add_licences PACKAGE...
add_licences() {
  local package
  for package in "${@%:*}"; do cp "/usr/share/doc/$package/copyright" "$licences/$package.txt"; done
  dpkg-query --show --showformat '${Package}: apt-get source ${source:Package}=${source:Version}\n' "$@" >"$licences/SOURCES"
  # Debian's copyright files refer to these texts.
  cp -r /usr/share/common-licenses "$licences/"
}

# Prints the paths of the libraries that the programs need. The C and C++ runtimes are part of every Debian system.
needed_libraries() {
  local found ldap
  ldap=$(patchelf --print-soname "$(c++ -print-file-name=libldap.so)")
  # The broker loads libcurl and libldap with dlopen, so ldd does not list them by itself. It uses only OpenSSL's
  # default provider, which is inside libcrypto and needs no module.
  cp "$tree/bin/leveret" "$work/with-loaded"
  patchelf --add-needed libcurl.so.4 --add-needed "$ldap" "$work/with-loaded"
  found=$(ldd "$work/with-loaded" "$tree/bin/leveretctl")
  ! grep 'not found' <<<"$found" >&2 || fail "Install the missing libraries, and try again."
  awk '$2 == "=>" && $1 !~ /^lib(c|m|dl|rt|pthread|resolv|gcc_s|stdc\+\+)\.so/ { print $3 }' <<<"$found" | sort -u
}

bundle_libraries() {
  local libraries packages
  mkdir -p "$tree/lib/leveret" "$licences"
  needed_libraries >"$work/libraries"
  mapfile -t libraries <"$work/libraries"
  install -m 644 "${libraries[@]}" "$tree/lib/leveret/"
  # Boost and dygraphs are compiled into the programs.
  packages_of "${libraries[@]}" /usr/include/boost/version.hpp >"$work/packages"
  mapfile -t packages <"$work/packages"
  add_licences "${packages[@]}" libjs-dygraphs
  # Unlike RUNPATH, RPATH also applies to the dependencies of the libraries, so those stay unchanged.
  # shellcheck disable=SC2016
  patchelf --force-rpath --set-rpath '$ORIGIN/../lib/leveret' "$tree"/bin/*
}

build=
if [[ ${1:-} = --from && -n ${2:-} ]]; then
  [ -f "$2/CPackConfig.cmake" ] || fail "$2 is not a build directory of Leveret."
  build=$(realpath "$2")
  shift 2
fi
[[ $# -le 1 && ${1:-} != -* ]] || fail "$(sed -n '2,4s/^# //p' "$0")"
output=$(realpath -m "${1:-$root/build/dist}")
cd "$root"
install_missing dpkg-dev file patchelf libldap-dev
need_program patchelf 0.14
if [ -z "$build" ]; then
  build=$root/build/package
  install_build_packages
  install_cluster_packages
  build_broker "$build" "-DLEVERET_TESTS=OFF -DLEVERET_CLUSTER=ON" leveret leveretctl
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# For a build with Make, cpack would compile first.
cpack --config "$build/CPackConfig.cmake" -D CPACK_CMAKE_GENERATOR=Ninja -B "$work"
cd "$work"
name=leveret-$(dpkg-deb --field ./*.deb Version)-linux-$(dpkg-deb --field ./*.deb Architecture)
tree=$work/$name
licences=$tree/share/doc/leveret/licences
dpkg-deb --extract ./*.deb unpacked
mkdir "$tree"
mv unpacked/usr/{bin,share} "$tree"
bundle_libraries
sed 's|@prefix@|/usr/local|g; s|@configuration@|/usr/local/etc/leveret|g' "$root/server/packaging/leveret.service" \
  >"$tree/share/doc/leveret/examples/leveret.service"
"$tree/bin/leveret" --version
tar --create --gzip --sort=name --owner=0 --group=0 --numeric-owner --file "$name.tar.gz" "$name"
sha256sum -- *.deb *.tar.gz >SHA256SUMS
mkdir -p "$output"
mv -- *.deb *.tar.gz SHA256SUMS "$output"
echo "The release is in $output. Its tarball needs $(getconf GNU_LIBC_VERSION) or later."
