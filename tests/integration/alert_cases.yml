# When the rules on errors fire: cases for `promtool test rules`, which metrics_test runs.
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
