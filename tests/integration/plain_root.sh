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

# start_in ROOT PREFIX HOST I: daemon I of three, from the programs that are installed there. It finds the others at HOST.
# shellcheck disable=SC2154  # of lib.sh
start_in() {
  local port=$((base_port + $4 - 1)) peers=$((base_port + 100))
  mkdir -p {,"$1"}"$dir/n$4"
  become_in "$1" "$2/bin/torcd" --data-dir "$dir/n$4/data" --name "n$4" --partitions 16 \
    --bootstrap-expect 3 --join "$3:$peers,$3:$((peers + 1)),$3:$((peers + 2))" \
    --client "127.0.0.1:$port" --peer "127.0.0.1:$((port + 100))" --http "127.0.0.1:$((port + 200))" 2>>"$dir/n$4/torcd.log" &
  echo $! >"$dir/n$4/torcd.pid"
}

# check_serves ROOT PREFIX [HOST]: three daemons of the programs that are installed there serve through a kill. HOST is a name
# that this root has for 127.0.0.1.
check_serves() {
  local i host=${3:-127.0.0.1}
  local tool=(in_root "$1" "$2/bin/torc" -c "$host:$base_port,$host:$((base_port + 1))")
  for i in 1 2 3; do start_in "$1" "$2" "$host" "$i"; done
  check "in that root, three daemons create a cluster" eventually 60 all_settled 3
  check_is "... under their own name" torcd cat "/proc/$(pid_of 1)/comm"
  check "... and the tool writes" eventually 30 "${tool[@]}" put first hello
  kill -KILL "$(pid_of 1)"
  wait "$(pid_of 1)" 2>/dev/null || true
  check "one is killed, and the others take writes" eventually 30 "${tool[@]}" put second world
  check_is "... and have the earlier one" hello cli 3 GET first
  start_in "$1" "$2" "$host" 1
  check "it returns" eventually 60 all_settled 3
  check_is "... and runs a script on both" "hello world" cli 1 EVAL \
    "return table.concat(redis.call('MGET', KEYS[1], KEYS[2]), ' ')" 2 first second
  for i in 1 2 3; do kill "$(pid_of "$i")" || true; done
  for i in 1 2 3; do wait "$(pid_of "$i")" || fail "n$i has not stopped cleanly"; done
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
