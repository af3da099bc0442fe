# shellcheck shell=bash
# An apt with lists of its own: it downloads Debian's packages for any architecture, and needs no root.
# The mirrors are those of this machine's apt. The script that sources this file defines `fail`.

declare -A debian_names=([x86_64]=amd64 [aarch64]=arm64)

# start_own_apt x86_64|aarch64 DIRECTORY: brings the lists in DIRECTORY up to date.
start_own_apt() {
  apt_architecture=${debian_names[$1]} apt_directory=$2
  mkdir -p "$apt_directory/lists/partial"
  exec {apt_lock}> "$apt_directory/users.lock"  # Another script waits until this one has ended.
  flock --timeout 600 "$apt_lock" || fail "another process keeps $apt_directory"
  # The machine's hooks would act on the machine's own lists and downloads.
  echo '#clear APT::Update;' > "$apt_directory/apt.conf"
  # shellcheck disable=SC2016  # apt expands it.
  apt-get indextargets --format '$(REPO_URI) $(RELEASE) main' 'Origin: Debian' 'Component: main' |
    sort -u | sed 's/.*/deb [target=Packages] &/' > "$apt_directory/sources.list"
  [[ -s $apt_directory/sources.list ]] ||
    fail "apt knows no mirror of Debian. Run this on Debian, after apt-get update."
  own_apt update --error-on=any
}

# Takes the arguments of apt-get.
own_apt() {
  apt-get -qq -c "$apt_directory/apt.conf" -o Dir::State="$apt_directory" -o Dir::State::status=/dev/null \
    -o Dir::Cache="$apt_directory" -o Dir::Cache::pkgcache=pkgcache.bin \
    -o Dir::Etc::SourceList="$apt_directory/sources.list" -o Dir::Etc::SourceParts=/dev/null \
    -o APT::Architecture="$apt_architecture" -o APT::Architectures="$apt_architecture" \
    -o APT::Sandbox::User="$(id -un)" -o Acquire::Languages=none "$@"
}
