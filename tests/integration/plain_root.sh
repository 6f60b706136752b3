# shellcheck shell=bash
# A root with the libraries of a plain Debian. A machine with a newer compiler may hide that they are too old, by its
# ld.so.conf or by a changed link, so this takes only the files that dpkg lists, and makes the links anew. Sourced after lib.sh.

# with_dependencies PACKAGE...: those, and all that they depend on.
with_dependencies() {
  dpkg-query --show --showformat '${Package};${Pre-Depends} ${Depends};${Provides}\n' | sed -E 's/\([^)]*\)|:[a-z0-9]+|[,|]/ /g' |
    awk -F ';' -v wanted="$*" '
      function add(list,   names, i) {
        split(list, names, " ")
        for (i in names) {
          if (seen[names[i]]++) continue
          if (names[i] in needs) { print names[i]; add(needs[names[i]]) } else add(provider[names[i]])
        }
      }
      { needs[$1] = $2; split($3, provided, " "); for (i in provided) provider[provided[i]] = $1 }
      END { add(wanted) }'
}

# plain_root DIRECTORY PACKAGE...: the shared libraries of those installed packages and their dependencies.
plain_root() {
  local packages
  mapfile -t packages < <(with_dependencies "${@:2}")
  mkdir -p "$1"/{dev,proc,tmp} &&
    dpkg-query --listfiles "${packages[@]}" | grep -E '^(/usr)?/lib(64|/[^/]+-linux-[^/]+)/[^/]+\.so[.0-9]*$' |
    xargs cp --no-dereference --parents --target-directory "$1" &&
    /sbin/ldconfig -n "$1"{,/usr}/lib/*-linux-*
}

# become_in ROOT COMMAND...: this shell is replaced by the command, in that root.
become_in() {
  # shellcheck disable=SC2016
  exec env -i PATH=/usr/sbin:/usr/bin unshare --map-root-user --mount \
    sh -c 'mount --rbind /dev "$0/dev" && mount --rbind /proc "$0/proc" && exec chroot "$0" "$@"' "$@"
}
in_root() (become_in "$@")

# check_needs_runtime ROOT FOLDER PROGRAM: without that folder the program does not start, so the root is plain.
check_needs_runtime() {
  mv "$1$2" "$1$2.hidden"
  check_like "without the compiler's runtime, ${3##*/} does not start there" "version .GLIBCXX_[0-9.]+' not found" in_root "$1" "$3" --version
  mv "$1$2.hidden" "$1$2"
}

# check_serves ROOT PREFIX: with the programs that are installed there.
# shellcheck disable=SC2154  # of lib.sh
check_serves() {
  local tool=(in_root "$1" "$2/bin/torc" -c "127.0.0.1:$base_port")
  mkdir -p "$dir/n0"
  become_in "$1" "$2/bin/torcd" --data-dir /tmp/data --bootstrap --replication 1 --partitions 16 --client "127.0.0.1:$base_port" \
    --peer "127.0.0.1:$((base_port + 100))" --http "127.0.0.1:$((base_port + 200))" 2>>"$dir/n0/torcd.log" &
  local daemon=$!
  check "on a plain Debian the daemon runs, and the tool writes" eventually 60 "${tool[@]}" put first hello
  check_is "... GET" hello cli 1 GET first
  check_is "... SET" OK cli 1 SET second world
  check_is "... and the tool reads" world "${tool[@]}" get second
  kill "$daemon" || true
  wait "$daemon" || fail "the daemon has not stopped cleanly"
  check_needs_runtime "$1" "$2/lib/torc" "$2/bin/torcd"
}

# Where this build's compiler has its runtime.
# shellcheck disable=SC2154
runtime_folder() {
  realpath "$(dirname "$("$(sed -n 's/^CMAKE_CXX_COMPILER:[A-Z]*=//p' "$build_dir/CMakeCache.txt")" -print-file-name=libstdc++.so.6)")"
}

# check_run_path PREFIX: of the programs and their runtime.
check_run_path() {
  check_is "the programs look for libraries only beside themselves" $'$ORIGIN/../lib/torc\n$ORIGIN/../lib/torc' \
    sed -nE 's/.*\((RPATH|RUNPATH)\).*\[(.*)]/\2/p' <(readelf --dynamic "$1"/bin/torc{,d} "$1"/lib/torc/*)
}
# check_names_no_build PREFIX: for stripped programs, since debug information names the sources.
# shellcheck disable=SC2154
check_names_no_build() {
  check_run_path "$1"
  check_exit "no file names the tree or the compiler's folder" 1 grep -rlF -e "$root/" -e "$(runtime_folder)" "$1"
}
