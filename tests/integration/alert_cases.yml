# When some of the rules fire: cases for `promtool test rules`, which metrics_test runs.
rule_files: [../../docs/alerts.yml]
tests:
  - name: a command that mostly fails is named, and one with a small share of errors is not
    interval: 1m
    input_series:
      - {series: 'torc_commands_total{command="lpush"}', values: 0+600x15}
      - {series: 'torc_command_errors_total{command="lpush"}', values: 0+300x15}
      - {series: 'torc_commands_total{command="evalsha"}', values: 0+60000x15}
      - {series: 'torc_command_errors_total{command="evalsha"}', values: 0+300x15}
    promql_expr_test:
      - expr: count by (alertname, command) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: [{labels: '{alertname="TorcCommandsFail", command="lpush"}', value: 1}]
  - name: an outage is one alert, however many commands it fails
    interval: 1m
    input_series:
      - {series: 'torc_commands_total{command="lpush"}', values: 0+600x15}
      - {series: 'torc_command_errors_total{command="lpush"}', values: 0+300x15}
      - {series: torc_unavailable_total, values: 0+300x15}
      - {series: torc_timeouts_total, values: 0+0x15}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: [{labels: '{alertname="TorcRequestsFail"}', value: 1}]
  - name: a backup is old only when no daemon knows of a recent one
    interval: 2m
    input_series:
      - {series: 'torc_backup_age_seconds{instance="n1"}', values: 0+120x1000}
      - {series: 'torc_backup_age_seconds{instance="missed the last one"}', values: 86400+120x1000}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 29h
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 31h
        exp_samples: [{labels: '{alertname="TorcBackupOld"}', value: 1}]
