# shellcheck shell=bash
# Takes the commands of a page of the manual in their order, so that a test runs them as they are printed, and fails when
# the page gains or loses one. Sourced after lib.sh. A test that uses `run` defines `in_shell COMMAND`.

# open PAGE [HEADING]: its indented lines, or those of one section, without comments, JSON and TOML.
open() {
  page=$1
  # shellcheck disable=SC2154
  mapfile -t lines < <(sed -n "${2:+/^#\+ $2/,/^#/}p" "$root/$page" | sed -e ':join' -e '/\\$/{N;s/\\\n *//;b join' -e '}' |
    sed -n 's/ \+# .*//; s/^    \([^{"]\)/\1/p')
}
# next BEGINNING [LAST]: takes the page's next line into $command; with LAST, all up to the one that begins so.
next() {
  local count=1
  while [[ $count -lt ${#lines[@]} && ${lines[count - 1]} != "${2:-}"* ]]; do count=$((count + 1)); done
  command=$(printf '%s\n' "${lines[@]:0:count}")
  lines=("${lines[@]:count}")
  [[ $command == "$1"* ]] || { fail "$page: expected '$1...', found '$command'"; exit 1; }
}
# run BEGINNING [REGEX]: the next command succeeds, and what it prints matches.
run() {
  next "$1"
  check_exit "$command" 0 in_shell "$command"
  # shellcheck disable=SC2154
  [[ -z ${2:-} ]] || check_like "... prints /$2/" "$2" echo "$output"
}
close() { check_is "$page has no other command" "" echo "${lines[@]}"; }
