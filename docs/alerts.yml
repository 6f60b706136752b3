# Alert rules for Prometheus. Each annotation says what to do; docs/OPERATIONS.md says more.
# `job="torc"` is the scrape job of docs/OPERATIONS.md.
groups:
  - name: torc
    rules:
      - alert: TorcKeysUnavailable
        expr: max(torc_partitions_unavailable) > 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions can be neither read nor written"
          action: Start the daemons that are down. `torc status` names the command for those that are lost for good.
      - alert: TorcWritesRefused
        expr: max(torc_partitions_full) > 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions take no new values"
          action: Look at the disks that the alarms of `torc status` name.
      - alert: TorcExpiryUndecided
        expr: max(torc_partitions_without_time) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "In {{ $value }} partitions, keys with a lifetime cannot be read"
          action: Look at the clocks and at UDP on the members that `torc status` names.
      - alert: TorcClientsRefused
        expr: rate(torc_clients_refused_total[5m]) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has as many clients as it takes, and refuses new ones"
          action: Close idle connections. The daemon's log names the clients that it has refused.
      - alert: TorcNextFailureHurts
        expr: min(torc_failures_survived) == 0 and max(torc_copies_missing) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The next failure may make keys unavailable
          action: Bring back the member that `torc status` names, or replace it.
      - alert: TorcDaemonDown
        # Not for members that are out: their copies have been made again.
        expr: up{job="torc"} == 0 unless on () count(up{job="torc"} == 0) <= max(torc_members_out)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          action: "See `systemctl status 'torcd*'` and `journalctl -u 'torcd*'` on that machine."
      - alert: TorcDaemonRestarts
        expr: changes(process_start_time_seconds{job="torc"}[15m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has started {{ $value }} times in a quarter of an hour"
          action: "systemd starts it again without a limit. See why it ends: `journalctl -u 'torcd*'` on that machine."
      - alert: TorcMemberDead
        expr: min by (member) (torc_member_up) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} does not answer other members"
          action: See `torc members`; check the machine and its network.
      - alert: TorcEpochsDiffer
        expr: max(torc_epoch) - min(torc_epoch) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Some daemons act on an older topology
          action: See `torc check`.
      - alert: TorcAlarm
        # Other rules tell of the first two and the last two. A small cluster may be meant so, and a notice asks for nothing.
        expr: torc_condition{id!~"keys_unavailable|member_down|too_few_members|depends_on_rack|loss_accepted|upgrade_open|versions_differ|users_differ"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.id }}"
          action: "`torc status` names the next command."
      - alert: TorcUpgradeUnfinished
        expr: max(torc_condition{id="versions_differ"}) == 1
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: Members have run different versions for hours
          action: "`torc upgrade` shows the releases, and names the next step."
      - alert: TorcUsersDiffer
        expr: torc_condition{id="users_differ"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The users of {{ $labels.instance }} differ from those of another daemon"
          action: "`torc status` names the daemons. Give all the same `--users` file."
      - alert: TorcDiskFillsUp
        expr: torc_disk_free_bytes / torc_disk_size_bytes < 0.15
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left"
          action: Delete old backups (`torc backup --list`), free space, or add a member.
      - alert: TorcBackupOld
        # For a daily backup. The age counts from the start of a run, so add the time that yours take.
        expr: min(torc_backup_age_seconds) > 30 * 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The last whole backup is {{ $value | humanizeDuration }} old"
          action: "See `journalctl -u torc-backup` on the machine that makes the backups."
      - alert: TorcRequestsFail
        expr: sum(rate(torc_unavailable_total[5m]) + rate(torc_timeouts_total[5m])) > 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} requests fail each second"
          action: See `torc status` and `torc top`.
      - alert: TorcCommandsFail
        # With any error. Libraries expect a few, such as NOSCRIPT.
        expr: |
          sum by (command) (rate(torc_command_errors_total[5m])) > 1
            and sum by (command) (rate(torc_command_errors_total[5m])) > 0.1 * sum by (command) (rate(torc_commands_total[5m]))
            unless on () ALERTS{alertname="TorcRequestsFail"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.command }} fails {{ $value | humanize }} times each second"
          action: See the error in the log of the program that sends it.
      - alert: TorcWritesSlow
        expr: |
          histogram_quantile(0.99, sum by (le) (rate(torc_request_duration_seconds_bucket{kind="write"}[5m]))) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "One write in a hundred takes {{ $value | humanizeDuration }}"
          action: See which disk is slow in torc_disk_sync_duration_seconds.
      - alert: TorcStoreStalls
        expr: avg_over_time(torc_engine_stalled[5m]) > 0.5
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} does not keep up with the writes"
          action: Slow the writers down, or add members.
      - alert: TorcClockWrong
        expr: abs(torc_clock_ahead_seconds) > 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} differs by {{ $value | humanizeDuration }}"
          action: Check time synchronization there (`timedatectl`). Beyond 10 s ahead it refuses weak writes.
      - alert: TorcCopiesNotCompared
        expr: sum(torc_partitions_to_compare) > 0
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions have not been compared for hours"
          action: See which member `torc status` waits for.
      - alert: TorcLittleFileRoom
        expr: process_open_fds{job="torc"} / process_max_fds{job="torc"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has few file descriptors left"
          action: Raise LimitNOFILE in the unit.
