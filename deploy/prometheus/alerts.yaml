# Alert rules. Each cluster needs a scrape job of its own, whose name begins with `genomdb`.
groups:
  - name: genomdb
    rules:
      - alert: GenomDBScrapeFailing
        expr: up{job=~"genomdb.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The metrics of {{ $labels.instance }} cannot be read.
          runbook_url: docs/guides/runbook.md#genomdbscrapefailing

      - alert: GenomDBClusterUnavailable
        expr: count by (job) (up{job=~"genomdb.*"}) unless count by (job) (genomdb_cluster_nodes)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No node of {{ $labels.job }} reports the state of the cluster.
          runbook_url: docs/guides/runbook.md#genomdbclusterunavailable

      - alert: GenomDBRangesUnavailable
        expr: max by (job) (genomdb_cluster_ranges_unavailable) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Ranges of {{ $labels.job }} have no leader or no quorum.
          runbook_url: docs/guides/runbook.md#genomdbrangesunavailable

      - alert: GenomDBRangesUnderReplicated
        expr: max by (job) (genomdb_cluster_ranges_under_replicated) > 0 and max by (job) (genomdb_cluster_nodes) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Ranges of {{ $labels.job }} have too few replicas.
          runbook_url: docs/guides/runbook.md#genomdbrangesunderreplicated

      - alert: GenomDBNodeDown
        expr: max by (job, node_id) (genomdb_cluster_member_live) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.node_id }} of {{ $labels.job }} does not report.
          runbook_url: docs/guides/runbook.md#genomdbnodedown

      - alert: GenomDBNodeRestarting
        expr: changes(process_start_time_seconds{job=~"genomdb.*"}[30m]) > 3
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.instance }} restarts repeatedly.
          runbook_url: docs/guides/runbook.md#genomdbnoderestarting

      - alert: GenomDBDiskFilling
        expr: max by (job, node_id) (genomdb_cluster_member_disk_used_ratio) > 0.8
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.node_id }} of {{ $labels.job }} has used over 80 % of its disk.
          runbook_url: docs/guides/runbook.md#genomdbdiskfilling

      - alert: GenomDBDiskFull
        expr: genomdb_disk_free_bytes < 2^30
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Node {{ $labels.instance }} has less than 1 GiB of free disk space.
          runbook_url: docs/guides/runbook.md#genomdbdiskfull

      - alert: GenomDBDiskSlow
        expr: rate(genomdb_log_sync_seconds_total[5m]) / rate(genomdb_log_syncs_total[5m]) > 0.5
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Log syncs of {{ $labels.instance }} take over 500 ms on average.
          runbook_url: docs/guides/runbook.md#genomdbdiskslow

      - alert: GenomDBReplicationLag
        expr: genomdb_raft_follower_lag > 1000
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A follower of {{ $labels.instance }} is over 1,000 entries behind.
          runbook_url: docs/guides/runbook.md#genomdbreplicationlag

      - alert: GenomDBServerErrors
        expr: >-
          sum by (job, instance) (rate(genomdb_http_requests_total{status=~"5..", path=~"/v1/.*"}[5m]))
          / sum by (job, instance) (rate(genomdb_http_requests_total{path=~"/v1/.*"}[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Over 5 % of the API requests to {{ $labels.instance }} fail.
          runbook_url: docs/guides/runbook.md#genomdbservererrors

      - alert: GenomDBQueriesQueued
        expr: >-
          rate(genomdb_query_queue_duration_seconds_sum[5m])
          / rate(genomdb_query_queue_duration_seconds_count[5m]) > 5
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Queries wait over 5 s on average at {{ $labels.instance }}.
          runbook_url: docs/guides/runbook.md#genomdbqueriesqueued
