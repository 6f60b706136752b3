# shellcheck shell=bash
# What the integration tests share: a scratch directory, ports of their own, a cluster that is gone afterwards, and
# checks that say what they expected. Sourced; the test ends with `finish`.
set -euo pipefail

# shellcheck source=scripts/lib/common.sh
source "$(dirname "${BASH_SOURCE[0]}")/../../scripts/lib/common.sh"
scratch=$(mktemp -d)
dir=$scratch/run
checks=0 failures=0 failed_checks=()

# A base port whose ports nobody uses: daemons listen on base.., base+100.., base+200.., base+300.. . A test of more than four
# daemons says so in $daemons_max before it sources this file; TORC_BASE_PORT overrules the choice. Tests that run side
# by side have a thousand ports each, by their TORC_LANE.
free_base_port() {
  local try port offset last=$((${daemons_max:-4} - 1))
  for ((try = 0; try < 50; try++)); do
    port=$((19000 + ${TORC_LANE:-0} * 1000 + RANDOM % (70 - last / 10) * 10))
    for offset in $(seq 0 "$last") $(seq 100 $((100 + last))) $(seq 200 $((200 + last))) $(seq 300 $((300 + last))); do
      # A connection that succeeds means that somebody listens there.
      if (: <"/dev/tcp/127.0.0.1/$((port + offset))") 2>/dev/null; then continue 2; fi
    done
    echo "$port"
    return
  done
  echo "no free ports" >&2
  return 1
}
base_port=${TORC_BASE_PORT:-$(free_base_port)}

# A cluster with the default of 4096 partitions takes several times the CPU to start and to idle, so only a long run has
# such clusters throughout. A test that needs them sets $partitions.
cluster() {
  local count=''
  if [[ $1 == up ]] && ! is_long; then count=${partitions:-64}; fi
  TORCD_PARTITIONS=$count "$root/scripts/cluster" "$1" --dir "$dir" --base-port "$base_port" "${@:2}"
}
# cli I ARGUMENTS...: redis-cli at daemon I. Never waits for ever.
cli() { timeout 30 redis-cli -p "$((base_port + $1 - 1))" "${@:2}"; }
torc() { "$build_dir/torc" -c "127.0.0.1:$base_port,127.0.0.1:$((base_port + 1)),127.0.0.1:$((base_port + 2))" "$@"; }
resp() { "$root/scripts/lib/resp" "$@"; }
# launch_as I NAME FLAGS...: runs daemon I on its data directory, and does not wait until it serves.
launch_as() {
  local port=$((base_port + $1 - 1))
  "$build_dir/torcd" --data-dir "$dir/n$1/data" --name "$2" --client "127.0.0.1:$port" \
    --peer "127.0.0.1:$((port + 100))" --http "127.0.0.1:$((port + 200))" "${@:3}" 2>>"$dir/n$1/torcd.log" &
  echo $! >"$dir/n$1/torcd.pid"
}
pid_of() { cat "$dir/n$1/torcd.pid"; }
alive() { ! gone "$(pid_of "$1")"; }

# gone PID: all threads of the process have ended, though nobody may have collected it yet.
gone() { ! grep -qs '^State:[[:space:]]*[^ZX[:space:]]' "/proc/$1"/task/*/status; }
# memory_kb PID: resident memory.
memory_kb() { awk '/^VmRSS:/ { print $2 }' "/proc/$1/status"; }

fail() {
  failures=$((failures + 1))
  failed_checks+=("$*")
  echo "FAILED: $*"
}

# check WORDS COMMAND...: the command must succeed.
check() {
  local words=$1 out code=0
  shift
  checks=$((checks + 1))
  out=$("$@" 2>&1) || code=$?
  if [[ $code -eq 0 ]]; then
    echo "ok: $words"
  else
    fail "$words (exit $code of: $*)"
    echo "$out" | tail -n 20
  fi
}

# check_is WORDS WANTED COMMAND...: the command must print exactly WANTED.
check_is() {
  local words=$1 wanted=$2 got
  shift 2
  checks=$((checks + 1))
  got=$("$@" 2>&1) || true
  if [[ $got == "$wanted" ]]; then echo "ok: $words"; else fail "$words: wanted '$wanted', got '${got:0:500}'"; fi
}

# check_like WORDS REGEX COMMAND...: what it prints must match.
check_like() {
  local words=$1 wanted=$2 got
  shift 2
  checks=$((checks + 1))
  got=$("$@" 2>&1 | tr -d '\0') || true
  if [[ $got =~ $wanted ]]; then echo "ok: $words"; else fail "$words: wanted /$wanted/, got '${got:0:500}'"; fi
}

# check_exit WORDS CODE COMMAND...: the exit code must be CODE. Its output is left in $output.
check_exit() {
  local words=$1 wanted=$2 code=0
  shift 2
  checks=$((checks + 1))
  output=$("$@" 2>&1) || code=$?
  if [[ $code -eq $wanted ]]; then echo "ok: $words"; else fail "$words: wanted exit $wanted, got $code: ${output:0:500}"; fi
}

# eventually SECONDS COMMAND...: tries until it succeeds. SECONDS is enough for an idle machine; a busy one gets three times
# as long. The pauses grow, since a try often starts several programs.
eventually() {
  local end=$((SECONDS + 3 * $1)) tenths=1
  shift
  until "$@" >/dev/null 2>&1; do
    ((SECONDS < end)) || { "$@"; return; }
    sleep "0.$tenths"
    ((tenths == 7)) || tenths=$((tenths + 1))
  done
}

# all_settled N: daemons 1..N each say that the cluster is settled with N alive, in one epoch with one digest.
all_settled() {
  local i views
  views=$(for ((i = 1; i <= $1; i++)); do "$build_dir/torc" -c "127.0.0.1:$((base_port + i - 1))" --json status || true; done |
    jq -r --argjson n "$1" '"\(.settled) \([.members[] | select(.liveness == "alive")] | length == $n) \(.epoch) \(.digest)"')
  [[ $(uniq -c <<<"$views") =~ ^\ *$1\ true\ true\ [0-9]+\ [0-9a-f]+$ ]] || { echo "$views"; return 1; }
}

# liveness_is I NAME WORD: what daemon I thinks of NAME.
liveness_is() {
  local got
  got=$("$build_dir/torc" -c "127.0.0.1:$((base_port + $1 - 1))" --json status |
    jq -r --arg name "$2" '.members[] | select(.name == $name) | .liveness')
  [[ $got == "$3" ]] || { echo "$2 is $got"; return 1; }
}

# rot_tables I: daemon I, which runs, gets a bad block of keys, and meets it. A backup makes the table first. If the daemon
# has cached the block before it is damaged, it does not notice; then another table is made.
rot_tables() {
  local table try log=$dir/n$1/torcd.log lines
  lines=$(wc -l <"$log")
  # shellcheck disable=SC2317  # eventually calls it
  has_met_it() { tail -n "+$((lines + 1))" "$log" | grep damaged >/dev/null; }
  for try in 1 2 3; do
    torc backup "rot$RANDOM" || return
    for table in "$dir/n$1"/data/*.sst; do printf damage | dd of="$table" bs=1 seek=10 conv=notrunc,nocreat status=none || true; done
    timeout 5 "$build_dir/torc" -c "127.0.0.1:$((base_port + $1 - 1))" repair || true
    if eventually 5 has_met_it; then return; fi
    cli "$1" SET "rot$try" "a key for the next table"
  done
  return 1
}

# write_collections: two of each type, of which the second expires. collections_are_there: as they were written.
write_collections() {
  printf '%s\n' 'HSET hash'{1,2}' b 1 a 2' 'RPUSH list'{1,2}' b a b' 'SADD set'{1,2}' a' 'ZADD zset'{1,2}' 1.5 b 2 a' \
    'PEXPIREAT '{hash,list,set,zset}'2 4102444800123' | cli 1 --pipe
}
collections_are_there() {
  local i got expiries=('' -1 4102444800123)
  for i in 1 2; do
    got=$(printf '%s\n' "HGETALL hash$i" "LRANGE list$i 0 -1" "SMEMBERS set$i" "ZRANGE zset$i 0 -1 WITHSCORES" \
      "PEXPIRETIME "{hash,list,set,zset}$i | cli 1 | paste -sd ' ')
    [[ $got == "b 1 a 2 b a b a b 1.5 a 2 ${expiries[i]} ${expiries[i]} ${expiries[i]} ${expiries[i]}" ]] || { echo "$got"; return 1; }
  done
}

clean_up() {
  local file pid
  if [[ $failures -gt 0 || ${finished:-no} == no ]]; then
    for file in "$dir"/n*/torcd.log; do
      if [[ -f $file ]]; then
        echo "--- ${file#"$scratch/"}"
        grep -v ' debug ' "$file" | tail -n 30
      fi
    done
  fi
  # Again at the end, where a long output is not cut.
  if [[ $failures -gt 0 ]]; then printf 'FAILED: %s\n' "${failed_checks[@]}"; fi
  cluster down >/dev/null 2>&1 || true
  # Whatever did not stop is ours alone: its data lies in the scratch directory.
  for file in "$dir"/n*/torcd.pid; do
    if [[ -f $file ]] && pid=$(cat "$file") && grep -qs "$dir" "/proc/$pid/cmdline"; then kill -KILL "$pid"; fi
  done
  rm -rf "$scratch"
  # An `exit 0` on the way would count as passed.
  [[ ${finished:-no} == yes ]] || { echo "the test has ended before its last check"; exit 1; }
}
trap clean_up EXIT
trap 'exit 130' INT TERM

# The last line of a test. Fails when a check failed or none was made.
finish() {
  finished=yes
  echo "$checks checks, $failures failed"
  [[ $checks -gt 0 && $failures -eq 0 ]] || exit 1
}

# end_of_records LOG: the offset behind the last record in a log of a store. The file may go on with zeros.
end_of_records() {
  python3 - "$1" <<'END'
import sys
BLOCK, HEADER = 32768, 7  # a header is a checksum, a length, and a type that is never 0
log, end = open(sys.argv[1], "rb").read(), 0
while True:
    rest = -end % BLOCK
    at = end + rest if rest < HEADER else end
    if len(log) < at + HEADER or log[at + 6] == 0:
        break
    end = at + HEADER + int.from_bytes(log[at + 4:at + 6], "little")
print(end)
END
}

# is_long: the rare cases run too, as with `scripts/test --long`.
is_long() { [[ ${TORC_LONG:-} == 1 ]]; }
# rest_is_long: the test ends here unless they do.
rest_is_long() { is_long || { finish; exit; }; }

# rest_needs WHAT COMMAND...: the test ends here as skipped unless the command succeeds. In CI it fails instead, unless
# the command's words are a refusal of the kernel or a lack of rights.
rest_needs() {
  local refusals='not permitted|[Pp]ermission denied|superuser|sudo: |unshare failed|not supported|[Uu]nknown (filesystem|device) type'
  if output=$(LC_ALL=C "${@:2}" 2>&1); then return; fi
  echo "$output"
  if [[ $output =~ $refusals ]]; then skip_rest "$1" forced; else skip_rest "$1"; fi
}
# skip_rest WHAT [forced]: the test ends as skipped, with exit code 77, for lack of that. CI allows only a forced skip.
skip_rest() {
  [[ ${CI:-} != true || ${2:-} == forced ]] || fail "CI must not skip what needs $1"
  [[ $failures -eq 0 ]] || finish
  finished=yes
  echo "skipped: needs $1"
  exit 77
}
# start_inside COMMAND...: the test starts again as the last argument of that command, which makes namespaces. There this
# does nothing.
start_inside() {
  [[ -z ${TORC_INSIDE:-} ]] || return 0
  rest_needs namespaces "$@" true
  rm -r "$scratch"
  exec "$@" env TORC_INSIDE=1 "$0"
}
# Goes before a command that needs the real root.
as_root=()
# shellcheck disable=SC2034
[[ $EUID -eq 0 ]] || as_root=(sudo --non-interactive --preserve-env env "PATH=$PATH")

# start_stand_ins PORT=DIR...: as stand_in; they run until stop_stand_ins.
start_stand_ins() {
  local line
  coproc stand_in { exec "$root/tests/integration/stand_in" "$@"; }
  stand_ins_input=${stand_in[1]}
  if ! read -r -t 20 line <&"${stand_in[0]}" || [[ $line != ready ]]; then fail "the stand-ins do not listen"; fi
}
stop_stand_ins() { exec {stand_ins_input}>&-; }
