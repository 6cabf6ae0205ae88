# promtool test rules alerts.test.yaml
# In each test, the alert fires for the job genomdb-bad, and nothing fires for genomdb-good.
rule_files: [alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - series: up{job="genomdb-bad"}
        values: 0+0x60
      - series: genomdb_cluster_nodes{job="genomdb-bad"}
        values: 3+0x60
      - series: up{job="genomdb-good"}
        values: 1+0x60
      - series: genomdb_cluster_nodes{job="genomdb-good"}
        values: 3+0x60
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{alertname="GenomDBScrapeFailing",job="genomdb-bad"}', value: 1}]

  - interval: 1m
    input_series:
      - series: up{job="genomdb-bad"}
        values: 1+0x60
      - series: genomdb_cluster_nodes{job="genomdb-bad"}
        values: 3 stale
      - series: up{job="genomdb-good"}
        values: 1+0x60
      - series: genomdb_cluster_nodes{job="genomdb-good"}
        values: 3+0x60
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{alertname="GenomDBClusterUnavailable",job="genomdb-bad"}', value: 1}]

  - interval: 1m
    input_series:
      - series: genomdb_cluster_ranges_unavailable{job="genomdb-bad"}
        values: 1+0x60
      - series: genomdb_cluster_ranges_unavailable{job="genomdb-good"}
        values: 0+0x58 1 1
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{alertname="GenomDBRangesUnavailable",job="genomdb-bad"}', value: 1}]

  - interval: 1m
    input_series:
      - series: genomdb_cluster_ranges_under_replicated{job="genomdb-bad"}
        values: 2+0x60
      - series: genomdb_cluster_nodes{job="genomdb-bad"}
        values: 3+0x60
      - series: genomdb_cluster_ranges_under_replicated{job="genomdb-good"}
        values: 2+0x60
      - series: genomdb_cluster_nodes{job="genomdb-good"}
        values: 1+0x60
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{alertname="GenomDBRangesUnderReplicated",job="genomdb-bad"}', value: 1}]

  - interval: 1m
    input_series:
      - series: genomdb_cluster_member_live{job="genomdb-bad",node_id="2"}
        values: 0+0x60
      - series: genomdb_cluster_member_live{job="genomdb-good",node_id="2"}
        values: 1+0x57 0 0 0
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{alertname="GenomDBNodeDown",job="genomdb-bad"}', value: 1}]

  - interval: 1m
    input_series:
      - series: process_start_time_seconds{job="genomdb-bad"}
        values: 0+60x60
      - series: process_start_time_seconds{job="genomdb-good"}
        values: 0+0x50 9+0x9
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{alertname="GenomDBNodeRestarting",job="genomdb-bad"}', value: 1}]

  - interval: 1m
    input_series:
      - series: genomdb_cluster_member_disk_used_ratio{job="genomdb-bad",node_id="2"}
        values: 0.85+0x60
      - series: genomdb_cluster_member_disk_used_ratio{job="genomdb-good",node_id="2"}
        values: 0.75+0x60
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{alertname="GenomDBDiskFilling",job="genomdb-bad"}', value: 1}]

  - interval: 1m
    input_series:
      - series: genomdb_disk_free_bytes{job="genomdb-bad"}
        values: 1e9+0x60
      - series: genomdb_disk_free_bytes{job="genomdb-good"}
        values: 2e9+0x60
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{alertname="GenomDBDiskFull",job="genomdb-bad"}', value: 1}]

  - interval: 1m
    input_series:
      - series: genomdb_log_sync_seconds_total{job="genomdb-bad"}
        values: 0+50x60
      - series: genomdb_log_syncs_total{job="genomdb-bad"}
        values: 0+50x60
      - series: genomdb_log_sync_seconds_total{job="genomdb-good"}
        values: 0+50x60
      - series: genomdb_log_syncs_total{job="genomdb-good"}
        values: 0+5000x60
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{alertname="GenomDBDiskSlow",job="genomdb-bad"}', value: 1}]

  - interval: 1m
    input_series:
      - series: genomdb_raft_follower_lag{job="genomdb-bad"}
        values: 2000+0x60
      - series: genomdb_raft_follower_lag{job="genomdb-good"}
        values: 10+0x60
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{alertname="GenomDBReplicationLag",job="genomdb-bad"}', value: 1}]

  - interval: 1m
    input_series:
      - series: genomdb_http_requests_total{job="genomdb-bad",path="/v1/query",status="503"}
        values: 0+10x60
      - series: genomdb_http_requests_total{job="genomdb-bad",path="/v1/query",status="400"}
        values: 0+90x60
      - series: genomdb_http_requests_total{job="genomdb-good",path="/v1/query",status="503"}
        values: 0+1x60
      - series: genomdb_http_requests_total{job="genomdb-good",path="/v1/query",status="400"}
        values: 0+99x60
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{alertname="GenomDBServerErrors",job="genomdb-bad"}', value: 1}]

  - interval: 1m
    input_series:
      - series: genomdb_query_queue_duration_seconds_sum{job="genomdb-bad"}
        values: 0+100x60
      - series: genomdb_query_queue_duration_seconds_count{job="genomdb-bad"}
        values: 0+10x60
      - series: genomdb_query_queue_duration_seconds_sum{job="genomdb-good"}
        values: 0+10x60
      - series: genomdb_query_queue_duration_seconds_count{job="genomdb-good"}
        values: 0+10x60
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{alertname="GenomDBQueriesQueued",job="genomdb-bad"}', value: 1}]
