# shellcheck shell=bash
# What the scripts share. Sourced, never run; the caller has set -euo pipefail.
#   TORC_PRESET  the CMake preset whose programs are used (release)
#   TORC_BUILT   1: a caller has already installed the packages and built
#   TORC_WERROR  ON or OFF: whether warnings are errors from now on, in that preset's folder

# set -e ends a script without a word, so this names the command. A subshell leaves that to the script, which may put up
# with its failure. A script that has said why it fails ends with `exit`.
set -o errtrace
name_failure() { ((BASH_SUBSHELL)) || echo "${0##*/}: ${BASH_SOURCE[1]##*/}:${BASH_LINENO[0]}: exit $1 of: ${2%%$'\n'*}" >&2; }
trap 'name_failure $? "$BASH_COMMAND"' ERR

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
preset=${TORC_PRESET:-release}
script_name=${0##*/}  # for messages; a part of another script sets the words that a person types

case $preset in
  release) build_dir=$root/build ;;
  debug | asan | tsan | fuzz | rocksdb | optimized) build_dir=$root/build-$preset ;;
  *) echo "unknown preset '$preset': release, debug, asan, tsan, fuzz, rocksdb or optimized" >&2; exit 2 ;;
esac

# Said here, since every script that runs our programs comes by.
if [[ $preset == tsan ]]; then export TSAN_OPTIONS=${TSAN_OPTIONS:-suppressions=$root/scripts/lib/tsan.supp}; fi

# Clang would take the standard library of Debian's GCC.
if [[ $preset == fuzz ]]; then CXXFLAGS="--gcc-install-dir=$(dirname "$(c++ -print-libgcc-file-name)")" && export CXXFLAGS; fi

say() { echo "$*" >&2; }
die() { say "$script_name: $*"; exit 1; }
usage_error() { say "$script_name: $* ($script_name --help)"; exit 2; }

# Prints the comment at the top of the running script.
show_help() { sed -n '2,/^[^#]/{s/^# \{0,1\}//p}' "$0"; }

is_number() { [[ $1 =~ ^[0-9]{1,9}$ ]]; }

# require NAME VERSION COMMAND...: the first number that the command prints is at least that version.
require() {
  local found=none
  [[ ! $("${@:3}" 2>/dev/null) =~ [0-9][0-9.]* ]] || found=${BASH_REMATCH[0]}
  if [[ $found == none ]] || ! sort -CV <<<"$2"$'\n'"$found"; then die "torc needs $1 $2 or newer (found: $found)"; fi
}
require_compiler() {
  require GCC 16 "${CXX:-c++}" -dumpversion
  require CMake 4.4 cmake --version
}
require_node() { require Node.js 26 node --version; }

# build TARGET...: installs what is missing, then configures and builds. It says one line for each unit that it compiles.
build() {
  [[ ${TORC_BUILT:-} != 1 ]] || return 0
  "$root/scripts/deps" || exit 1
  local log status=0
  log=$(mktemp)
  [[ -f $build_dir/build.ninja ]] || say "building into ${build_dir#"$root"/} (the first time takes some minutes)"
  # A unit can take 2 GB, so no more of them at once than there are cores.
  { (cd "$root" && cmake --preset "$preset" ${TORC_WERROR:+"-DTORC_WERROR=$TORC_WERROR"}) &&
    NINJA_STATUS='[%f/%t] %e ' ninja -j "$(nproc)" -C "$build_dir" "$@"; } 2>&1 | tee "$log" |
    sed -unE 's|^(\[[0-9/]+]) ([0-9]+)[0-9.]* Building .*CMakeFiles/([^/]+)\.dir/.*|  \1 \3, after \2 s|p' >&2 || status=$?
  if [[ $status -ne 0 ]]; then
    # The errors themselves when there are any, else how it ended.
    grep -A 3 -E '(^|[ :])([Ee]rror|FAILED)[: ]|undefined reference' "$log" | sed -n 1,60p >&2 || tail -n 30 "$log" >&2
    rm -f "$log"
    die "the build failed"
  fi
  rm -f "$log"
}
