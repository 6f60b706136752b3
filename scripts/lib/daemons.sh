# shellcheck shell=bash
# shellcheck disable=SC2154  # the variables of `cluster`
# The processes of a cluster on this machine, and what they say of themselves. Sourced by `cluster` only, which has set
# $dir, $base_port and $policy by the time these functions run.

# --- The daemons of DIR --------------------------------------------------------------------------

client_of() { echo "127.0.0.1:$((base_port + $1 - 1))"; }
peer_of() { echo "127.0.0.1:$((base_port + 100 + $1 - 1))"; }
http_of() { echo "127.0.0.1:$((base_port + 200 + $1 - 1))"; }
cluster_port_of() { echo "$((base_port + 300 + $1 - 1))"; }

# The numbers of the daemons that have a directory, in order.
daemons() {
  local path
  for path in "$dir"/n*/; do
    path=${path%/}
    if [[ ${path##*/} =~ ^n([1-9][0-9]?)$ ]]; then echo "${BASH_REMATCH[1]}"; fi
  done | sort -n
}

# The process of daemon $1, or nothing. A pid file outlives its daemon, and the number may by now belong to a
# stranger: it counts only when that process is a torcd with this data directory.
pid_of() {
  local file=$dir/n$1/torcd.pid pid
  [[ -f $file ]] && read -r pid <"$file" && is_number "$pid" || return 1
  [[ $(cat "/proc/$pid/comm" 2>/dev/null) == torcd ]] || return 1
  tr '\0' '\n' 2>/dev/null <"/proc/$pid/cmdline" | grep -xF -- "$dir/n$1/data" >/dev/null || return 1
  echo "$pid"
}

running() {
  local i
  for i in $(daemons); do
    if pid_of "$i" >/dev/null; then echo "$i"; fi
  done
}

is_paused() { grep -q '^State:[[:space:]]*T' "/proc/$1/status" 2>/dev/null; }

show_log() {
  say "--- the end of ${dir}/n$1/torcd.log"
  tail -n "$log_lines" "$dir/n$1/torcd.log" >&2 || true
}

# launch I [torcd flags]: starts the process and does not wait for it. The flags are for this start only.
launch() {
  local i=$1 home=$dir/n$1 flags=() clock=() address
  address=$(client_of "$i")
  shift
  wait_gone "$i" || die "n$i cannot start: its last process has not ended after $stop_seconds s"
  if (: <"/dev/tcp/${address/://}") 2>/dev/null; then die "n$i cannot start: another process listens on $address"; fi
  mkdir -p "$home/data"
  [[ ! -f $home/flags ]] || mapfile -t flags <"$home/flags"
  [[ $policy != grouped ]] || flags+=(--cluster-port "$(cluster_port_of "$i")")
  [[ ! -f $home/skew ]] || clock=(env "LD_PRELOAD=$build_dir/libtorc_skew.so" "TORC_SKEW_FILE=$home/skew")
  # Its own session, so that an interrupt typed at this script does not reach the daemon; fd 9 is our lock.
  setsid "${clock[@]}" "${TORC_DAEMON:-$build_dir/torcd}" --data-dir "$home/data" --name "n$i" --client "$(client_of "$i")" \
    --peer "$(peer_of "$i")" --http "$(http_of "$i")" "${flags[@]}" "$@" \
    >>"$home/torcd.log" 2>&1 </dev/null 9>&- &
  echo $! >"$home/torcd.pid"
  # Until it has become torcd, the process is still this script's child or setsid.
  local try
  for ((try = 0; try < 100; try++)); do
    if pid_of "$i" >/dev/null || ! kill -0 "$!" 2>/dev/null; then break; fi
    sleep 0.02
  done
}

# signal I NAME: the daemon must be running.
signal() {
  local pid
  pid=$(pid_of "$1") || die "n$1 is not running"
  kill -s "$2" "$pid"
}

# is_ending I: a process that ends loses its command line first. It holds its ports and files until its last thread has
# ended.
is_ending() {
  local process
  process=/proc/$(cat "$dir/n$1/torcd.pid" 2>/dev/null)
  [[ $(cat "$process/comm" 2>/dev/null) == torcd && -z $(tr -d '\0' 2>/dev/null <"$process/cmdline") ]] &&
    grep -qs '^State:[[:space:]]*[^ZX[:space:]]' "$process"/task/*/status
}

# Waits until the daemon's process is gone.
wait_gone() {
  local i=$1 deadline=$((SECONDS + stop_seconds))
  while pid_of "$i" >/dev/null || is_ending "$i"; do
    ((SECONDS < deadline)) || return 1
    sleep 0.05
  done
  rm -f "$dir/n$i/torcd.pid"
}

# --- What the daemons say ------------------------------------------------------------------------

# Fails unless daemon I is a member. `torc status` also fails while some keys are unavailable.
status_of() {
  local said
  said=$("$build_dir/torc" -c "$(client_of "$1")" --json status 2>/dev/null) || [[ -n $said ]] || return 1
  echo "$said"
}

# Shows why `torc status` fails at daemon I, if it does.
show_failure() { "$build_dir/torc" -c "$(client_of "$1")" status >/dev/null || true; }

# agree CONDITION I...: the status of each of these daemons meets the condition of jq, in which $n is their number,
# and they agree on the epoch and its digest.
agree() {
  local condition=$1 i views=()
  shift
  for i in "$@"; do
    views+=("$(status_of "$i" | jq -r --argjson n "$#" \
      "if $condition then \"\(.cluster_id) \(.epoch) \(.digest)\" else empty end")") || return 1
    [[ -n ${views[-1]} && ${views[-1]} == "${views[0]}" ]] || return 1
  done
}
all_alive='([.members[] | select(.liveness == "alive")] | length) == $n'

# wait_settled I...: until these daemons, and no others, are alive and one settled cluster, or one whose move is paused
# or outlasts the wait. Fails as soon as one of them has stopped.
wait_settled() {
  local i deadline=$((SECONDS + settle_seconds))
  until agree "(.settled or .transition.paused) and $all_alive" "$@"; do
    for i in "$@"; do
      pid_of "$i" >/dev/null || { show_log "$i"; say "n$i did not start"; return 1; }
    done
    if ((SECONDS >= deadline)); then
      agree ".transition != null and $all_alive" "$@" && return
      show_failure "$1"
      say "not settled after $settle_seconds s"
      return 1
    fi
    sleep 0.2
  done
}

# drop_stranger I WITNESS: forgets a daemon that has stopped and that WITNESS does not know as a member, so that it
# does not stand in the way of the next start. Nothing of it is worth keeping.
drop_stranger() {
  if pid_of "$1" >/dev/null; then return; fi
  if status_of "$2" | jq -e --arg name "n$1" 'all(.members[]; .name != $name)' >/dev/null; then
    rm -rf "${dir:?}/n$1"
  fi
}
