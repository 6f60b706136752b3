# shellcheck shell=bash
# A cluster of three daemons and one Redis beside it, for the benchmarks; or, where $beside is the path of another
# torcd, a cluster of that. Sourced after common.sh; the caller has set base_port.
# shellcheck disable=SC2154  # root, base_port

scratch='' redis_port='' primary_port='' redis_pids=() beside=${beside:-}
redis_server=redis-server
torcd_flags=()  # for every daemon

cluster() { "$root/scripts/cluster" "$1" --dir "$scratch/torc" --base-port "$base_port" "${@:2}"; }

other_cluster() {
  TORC_BUILT=1 TORC_DAEMON=$beside "$root/scripts/cluster" "$1" --dir "$scratch/other" --base-port "$redis_port" "${@:2}"
}

# three_from PORT: the ports of a cluster, with commas.
three_from() { echo "$1,$(($1 + 1)),$(($1 + 2))"; }

clean_up() {
  cluster down || true
  if [[ -n $beside ]]; then other_cluster down || true; fi
  if [[ ${#redis_pids[@]} -gt 0 ]]; then
    kill "${redis_pids[@]}" 2>/dev/null || true
    wait "${redis_pids[@]}" 2>/dev/null || true
  fi
  rm -rf "$scratch"
}

# torc listens on base_port, and the cluster of $beside, if any, on redis_port. They end with the script.
start_clusters() {
  build torcd torc
  scratch=$(mktemp -d)
  redis_port=$((base_port + 50))
  trap clean_up EXIT
  cluster up -- "${torcd_flags[@]}" >"$scratch/up" || die "no cluster"
  if [[ -n $beside ]]; then other_cluster up -- "${torcd_flags[@]}" >"$scratch/up" || die "no cluster of $beside"; fi
}

# The same; without $beside, Redis listens on redis_port.
start_both() {
  start_clusters
  if [[ -n $beside ]]; then return; fi
  command -v "$redis_server" >/dev/null || "$root/scripts/deps" --bench
  start_redis "$redis_port"
}

# start_redis PORT FLAGS...: one more Redis, which syncs every write.
start_redis() {
  local port=$1 dir=$scratch/redis$1 try
  mkdir "$dir"
  "$redis_server" --port "$port" --bind 127.0.0.1 --dir "$dir" --save '' --appendonly yes --appendfsync always "${@:2}" \
    >"$dir/log" 2>&1 &
  redis_pids+=("$!")
  for ((try = 0; try < 100; try++)); do
    if [[ $(redis-cli -p "$port" PING 2>/dev/null) == PONG ]]; then return; fi
    sleep 0.1
  done
  die "$redis_server did not start: $(tail -n 3 "$dir/log")"
}

# A primary on primary_port, with two replicas that have caught up.
start_replicated_redis() {
  local try
  primary_port=$((base_port + 60))
  start_redis "$primary_port" --repl-diskless-sync-delay 0
  start_redis $((primary_port + 1)) --replicaof 127.0.0.1 "$primary_port"
  start_redis $((primary_port + 2)) --replicaof 127.0.0.1 "$primary_port"
  for ((try = 0; try < 300; try++)); do
    if [[ $(redis-cli -p "$primary_port" INFO replication | grep -c state=online) == 2 ]]; then return; fi
    sleep 0.1
  done
  die "the replicas of Redis did not follow"
}

# Both without a key again.
empty_both() {
  cluster down
  cluster wipe
  cluster up -- "${torcd_flags[@]}" >"$scratch/up" || die "no cluster"
  redis-cli -p "$redis_port" FLUSHALL >"$scratch/flushed"
}

# The median of the numbers on standard input, one a line.
median_of() {
  sort -n | awk '{ v[NR] = $1 } END { printf "%.0f", NR % 2 ? v[(NR + 1) / 2] : (v[NR / 2] + v[NR / 2 + 1]) / 2 }'
}

# cpu_us_of PID...: the CPU time that these processes have used, in microseconds.
cpu_us_of() {
  local pid total=0 fields
  for pid; do
    # Behind the name in parentheses, user and system time are the 12th and 13th field.
    read -ra fields <<<"$(sed 's/.*) //' "/proc/$pid/stat")"
    total=$((total + fields[11] + fields[12]))
  done
  echo $((total * 1000000 / $(getconf CLK_TCK)))
}

# Compiles $scratch/command_load, which sends any commands, also MULTI blocks.
build_command_load() {
  cc -O2 -Wall -Wextra -o "$scratch/command_load" "$root/tests/bench/command_load.c" -lhiredis ||
    die "command_load does not build"
}

# await_commands PORTS WORDS...: until each daemon takes them. A new one first has to hear the others' clocks.
await_commands() {
  local port try
  for port in ${1//,/ }; do
    for ((try = 0; ; try++)); do
      if "$scratch/command_load" "$port" 1 0 1 "${@:2}" >/dev/null 2>"$scratch/refusal"; then break; fi
      ((try < 100)) || die "$2 is refused: $(head -n 1 "$scratch/refusal")"
      sleep 0.1
    done
  done
}

# fill_keys PORTS KEYS WORDS...: the command, once for each of the keys.
fill_keys() {
  local figures
  figures=$("$scratch/command_load" "$1" 200 0 "${@:2}") || die "$3 cannot fill the keys"
  [[ $figures == *" 0" ]] || die "$3 has failed for ${figures##* } keys"
}

# timed_load NAME ARGUMENTS...: runs command_load, and appends NAME and its figures to $scratch/timed.
timed_load() {
  local figures
  figures=$("$scratch/command_load" "${@:2}") || die "no figures for $1"
  echo "$1|${figures// /|}" >>"$scratch/timed"
}

# One JSON object of all that timed_load has noted, by name: the medians of the rounds, and the sum of the failures.
timed_medians() {
  jq -Rn 'def median: sort | (.[(length - 1) / 2 | floor] + .[length / 2 | floor]) / 2 * 100 | round / 100;
    reduce (inputs | split("|")) as $run ({}; .[$run[0]] += [$run[1:] | map(tonumber)])
    | map_values({per_s: (map(.[0]) | median), p50_ms: (map(.[1]) | median), p99_ms: (map(.[2]) | median),
                  failed: (map(.[3]) | add)})' "$scratch/timed"
}
