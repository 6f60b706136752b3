# shellcheck shell=bash disable=SC2154
# Runs `torc import --follow` in the background. Sourced after lib.sh, by a test that kills what is in $started at its end.

# follow COMMAND...: starts the follower, and keeps its words.
follow() {
  : >"$scratch/follower" # at once, or has_said may read the words of the last one
  "$@" 2>"$scratch/follower" &
  follower=$!
  started+=("$follower")
}
# has_said REGEX [TIMES]
has_said() { (($(grep -cE "$1" "$scratch/follower") >= ${2:-1})) || { tail "$scratch/follower"; return 1; }; }
# follower_ends WORDS CODE
follower_ends() {
  local code=0
  eventually 600 gone "$follower" || kill -KILL "$follower"
  wait "$follower" || code=$?
  check_is "$1" "$2" eval "echo $code; [[ $code == $2 ]] || tail '$scratch/follower'"
}
