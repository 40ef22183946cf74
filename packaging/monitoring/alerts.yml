# alerts.yml - Prometheus alerting rules for ghostnet nodes. Each description suggests the next step.
#
# For a single personal node, `ghostnet doctor` is usually enough.
groups:
  - name: ghostnet
    rules:
      - alert: GhostnetDown
        expr: up{job="ghostnet"} == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not responding"
          description: "Run 'systemctl status ghostnet' to see whether the node is running, and 'journalctl -u ghostnet' to see why it stopped."
      - alert: GhostnetRestarts
        expr: changes(process_start_time_seconds{job="ghostnet"}[30m]) > 3
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has restarted {{ $value }} times in 30 minutes"
          description: "Run 'journalctl -u ghostnet' to see why the node stops."
      - alert: GhostnetAlone
        expr: (ghostnet_peers == 0 or ghostnet_isolated == 1) and ghostnet_uptime_seconds > 600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no peer that responds"
          description: "Run 'ghostnet doctor' to check the network connection and the bootstrap nodes."
      - alert: GhostnetNetworkShrank
        expr: ghostnet_network_shrinkage_ratio > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has lost {{ $value | humanizePercentage }} of its network"
          description: "Check whether nodes have stopped or the network is split. Run 'ghostnet republish' to restore the copies of the node's values."
      - alert: GhostnetTooFewPeers
        expr: ghostnet_peers_missing > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lacks {{ $value }} of the peers that its network should give it"
          description: "Run 'ghostnet doctor'. Check that the other nodes are running, use the same network key, and can be reached over UDP."
      - alert: GhostnetTooFewCopies
        expr: ghostnet_records_under_replicated > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} records of {{ $labels.instance }} have too few copies"
          description: "Keep the node running, and run 'ghostnet doctor' to check that its peers respond."
      - alert: GhostnetMessagesLost
        expr: |
          increase(ghostnet_topic_missed_total[10m]) - increase(ghostnet_topic_late_total[10m]) > 0
            or increase(ghostnet_topic_dropped_total[10m]) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "subscribers on {{ $labels.instance }} are losing topic messages"
          description: "Run 'ghostnet topics' to see which topic misses messages, and check that subscribers read fast enough."
      - alert: GhostnetStoreErrors
        expr: increase(ghostnet_store_errors_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write to its store"
          description: "The disk may be full or failing. The node's log shows the error."
      - alert: GhostnetDiskFull
        expr: ghostnet_disk_full == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "the disk of {{ $labels.instance }} is full"
          description: "The data folder has less than 64 MiB or 16 inodes left. Delete files, or enlarge the volume."
      - alert: GhostnetDiskSlow
        expr: ghostnet_disk_slow == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "the disk of {{ $labels.instance }} is slow"
          description: "Commits take over a second, which delays all requests. Check whether the disk is throttled, busy or failing."
      - alert: GhostnetClockWrong
        expr: ghostnet_clock_wrong == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "the clock of {{ $labels.instance }} is wrong"
          description: "The node's clock differs from the clocks of its peers. Check that time synchronisation (NTP) is running."
      - alert: GhostnetDescriptors
        expr: process_open_fds{job="ghostnet"} > 0.8 * process_max_fds{job="ghostnet"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses more than 80% of its file descriptors"
          description: "Raise LimitNOFILE with 'systemctl edit ghostnet'."
      - alert: GhostnetLookupsFail
        expr: |
          sum by (instance) (increase(ghostnet_lookups_total{result="failed"}[15m]))
            > sum by (instance) (increase(ghostnet_lookups_total{result="done"}[15m])) + 10
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "most lookups on {{ $labels.instance }} are failing"
          description: "Run 'ghostnet find ID --explain' to see each hop of a lookup."
      - alert: GhostnetApiGuessed
        expr: increase(ghostnet_api_denied_total[10m]) > 100
        labels: {severity: warning}
        annotations:
          summary: "the API of {{ $labels.instance }} is receiving many unauthorised requests"
          description: "Check that the API is reachable only from trusted hosts. Its address is the 'listen' setting in the [api] section of config.ini."
      # Each member raises one alert, however many nodes report it. GhostnetDown already covers a member whose scrape fails.
      - alert: GhostnetSpaceMemberDown
        expr: |
          count by (member) (ghostnet_space_member_up == 0 unless on (instance) ghostnet_isolated == 1)
            unless on (member) (last_over_time(ghostnet_node_info[7d]) and on (instance) up{job="ghostnet"} == 0)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with printf "ghostnet_space_member_up{member='%s',member_host!=''}" $labels.member | query }}{{ . | first | label "member_host" }}
            {{ end }}(member {{ printf "%.8s" $labels.member }}) does not sync its spaces
          description: "Check that member's node. If it was shut down permanently, run 'ghostnet kv space forget SPACE {{ $labels.member }}' on the owner."
      - alert: GhostnetSpaceMemberBehind
        expr: max by (space, member) (ghostnet_space_member_lag_seconds > 600 and ghostnet_space_member_up == 1)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with printf "ghostnet_space_member_up{member='%s',member_host!=''}" $labels.member | query }}{{ . | first | label "member_host" }}
            {{ end }}(member {{ printf "%.8s" $labels.member }}) lacks changes of the space {{ printf "%.8s" $labels.space }}
          description: "The member responds, but the replicas do not become equal. Run 'ghostnet kv space list' and 'ghostnet doctor' on that member."
      - alert: GhostnetSpaceIncomplete
        expr: ghostnet_space_incomplete == 1
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} lacks keys of the space {{ or $labels.space_name $labels.space }}"
          description: "The replica has never synced, or cannot store more entries. Run 'ghostnet doctor'."
      - alert: GhostnetSpaceBehind
        expr: ghostnet_space_behind == 1 unless ghostnet_space_incomplete == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses changes of the space {{ or $labels.space_name $labels.space }}"
          description: "The replica may return old values. Run 'ghostnet doctor' to see the cause, and check the clocks of all members."
      # The omitted checks have alerts of their own.
      - alert: GhostnetCheckFails
        expr: ghostnet_check_failing{check!~"clock|disk|folders|peers|spaces"} == 1
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "the check '{{ $labels.check }}' fails on {{ $labels.instance }}"
          description: "Run 'ghostnet doctor' on that machine to see the cause and the remedy."
      - alert: GhostnetFolderStuck
        expr: ghostnet_folders{state=~"held|blocked|missing"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "a synced folder on {{ $labels.instance }} is {{ $labels.state }}"
          description: "Run 'ghostnet folder status' to see which folder needs attention, and why."
