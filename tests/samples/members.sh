# shellcheck shell=bash
# shellcheck disable=SC2154  # $network
# The three members of a sample, for `make` and formats_test. A store remembers the addresses of its cluster, so member I
# always runs at $network.I, on loopback. Sourced; the caller sets $network.

sample_client_port=17001 sample_peer_port=17101 sample_http_port=17201

# run_member TORCD I DIR FLAGS...: becomes that daemon, so call it with &.
run_member() {
  exec "$1" --name "n$2" --data-dir "$3" --client "$network.$2:$sample_client_port" \
    --peer "$network.$2:$sample_peer_port" --http "$network.$2:$sample_http_port" "${@:4}"
}

# ask_member I ARGUMENTS...: redis-cli at that member.
ask_member() { timeout 60 redis-cli -h "$network.$1" -p "$sample_client_port" "${@:2}"; }

members_settled() {
  local i
  for i in 1 2 3; do
    curl -sf --noproxy '*' -m 10 -o /dev/null "http://$network.$i:$sample_http_port/readyz" || return
    ask_member "$i" TORC.STATUS | jq -e '.settled and (.members | length) == 3' >/dev/null || return
  done
}

# topology_at I: what no upgrade may change. The epoch may rise.
topology_at() {
  ask_member "$1" TORC.RING |
    jq -ceS '{cluster_id, policy, partitions, replication, owners, members: [.members[] | {id, name, weight, rack}]}'
}
