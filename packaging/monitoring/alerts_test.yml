# alerts_test.yml - `promtool test rules alerts_test.yml`: each alert, and a healthy node that sets off none.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    name: a healthy node is quiet
    input_series:
      - {series: 'up{job="ghostnet",instance="a"}', values: "1x60"}
      - {series: 'process_start_time_seconds{job="ghostnet",instance="a"}', values: "1000x60"}
      - {series: 'process_open_fds{job="ghostnet",instance="a"}', values: "40x60"}
      - {series: 'process_max_fds{job="ghostnet",instance="a"}', values: "65536x60"}
      - {series: 'ghostnet_peers{instance="a"}', values: "20x60"}
      - {series: 'ghostnet_uptime_seconds{instance="a"}', values: "0+60x60"}
      - {series: 'ghostnet_store_errors_total{instance="a"}', values: "0x60"}
      - {series: 'ghostnet_clock_wrong{instance="a"}', values: "0x60"}
      - {series: 'ghostnet_topic_missed_total{instance="a"}', values: "0+1x60"}
      - {series: 'ghostnet_topic_late_total{instance="a"}', values: "0+1x60"}
      - {series: 'ghostnet_lookups_total{instance="a",result="done"}', values: "0+5x60"}
      - {series: 'ghostnet_lookups_total{instance="a",result="failed"}', values: "0+1x60"}
      - {series: 'ghostnet_api_denied_total{instance="a"}', values: "0+1x60"}
    promql_expr_test:
      - {expr: 'count(ALERTS) or vector(0)', eval_time: 60m, exp_samples: [{labels: "{}", value: 0}]}
  - interval: 1m
    name: a node in trouble is told
    input_series:
      - {series: 'up{job="ghostnet",instance="a"}', values: "0x60"}
      - {series: 'process_start_time_seconds{job="ghostnet",instance="a"}', values: "1000+100x60"}
      - {series: 'process_open_fds{job="ghostnet",instance="a"}', values: "60000x60"}
      - {series: 'process_max_fds{job="ghostnet",instance="a"}', values: "65536x60"}
      - {series: 'ghostnet_peers{instance="a"}', values: "0x60"}
      - {series: 'ghostnet_uptime_seconds{instance="a"}', values: "0+60x60"}
      - {series: 'ghostnet_store_errors_total{instance="a"}', values: "0+1x60"}
      - {series: 'ghostnet_clock_wrong{instance="a"}', values: "1x60"}
      - {series: 'ghostnet_topic_missed_total{instance="a"}', values: "0+2x60"}
      - {series: 'ghostnet_topic_late_total{instance="a"}', values: "0+1x60"}
      - {series: 'ghostnet_lookups_total{instance="a",result="done"}', values: "0+1x60"}
      - {series: 'ghostnet_lookups_total{instance="a",result="failed"}', values: "0+5x60"}
      - {series: 'ghostnet_api_denied_total{instance="a"}', values: "0+50x60"}
    promql_expr_test:
      - expr: 'sort(count by (alertname) (ALERTS{alertstate="firing"}))'
        eval_time: 60m
        exp_samples:
          - {labels: '{alertname="GhostnetDown"}', value: 1}
          - {labels: '{alertname="GhostnetRestarts"}', value: 1}
          - {labels: '{alertname="GhostnetAlone"}', value: 1}
          - {labels: '{alertname="GhostnetMessagesLost"}', value: 1}
          - {labels: '{alertname="GhostnetStoreErrors"}', value: 1}
          - {labels: '{alertname="GhostnetClockWrong"}', value: 1}
          - {labels: '{alertname="GhostnetDescriptors"}', value: 1}
          - {labels: '{alertname="GhostnetLookupsFail"}', value: 1}
          - {labels: '{alertname="GhostnetApiGuessed"}', value: 1}
  - interval: 1m
    name: each dead machine raises one alert, whether or not it is still a target
    input_series:
      - {series: 'up{job="ghostnet",instance="c"}', values: "1 0x60"}
      - {series: 'ghostnet_node_info{instance="c",member="cc"}', values: "1 stale"}
      - {series: 'ghostnet_space_member_up{instance="a",space="s",member="cc"}', values: "0x60"}
      - {series: 'ghostnet_space_member_up{instance="a",space="s",member="dd",member_host="pod-3"}', values: "0x60"}
      - {series: 'ghostnet_space_member_up{instance="a",space="t",member="dd",member_host="pod-3"}', values: "0x60"}
      - {series: 'ghostnet_space_member_up{instance="b",space="s",member="dd"}', values: "0x60"}
    promql_expr_test:
      - {expr: 'count(ALERTS)', eval_time: 60m, exp_samples: [{labels: "{}", value: 2}]}
    alert_rule_test:
      - alertname: GhostnetSpaceMemberDown
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, member: dd}
            exp_annotations:
              summary: pod-3 (member dd) does not sync its spaces
              description: "Check that member's node. If it was shut down permanently, run 'ghostnet kv space forget SPACE dd' on the owner."
