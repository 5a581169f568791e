# Tests of the shipped alerts for `promtool test rules`. test_shipped_files.py puts the rules beside a copy of this file.
rule_files: [monitoring.yaml, redis-exporter.yaml]
evaluation_interval: 1m
tests:
  - name: every instance dies in one of two namespaces with the same job
    interval: 1m
    input_series:
      - {series: 'up{namespace="shop", job="mastergate-admin", instance="a"}', values: 1x4 0x10}
      - {series: 'up{namespace="shop", job="mastergate-admin", instance="b"}', values: 1x4 0x10}
      - {series: 'up{namespace="blog", job="mastergate-admin", instance="c"}', values: 1x15}
      - {series: 'mastergate_ready{namespace="shop", job="mastergate-admin", instance="a"}', values: 1x4 stale}
      - {series: 'mastergate_ready{namespace="shop", job="mastergate-admin", instance="b"}', values: 1x4 stale}
      - {series: 'mastergate_ready{namespace="blog", job="mastergate-admin", instance="c"}', values: 1x15}
    alert_rule_test:
      - {alertname: MastergateDown, eval_time: 5m, exp_alerts: []}
      - alertname: MastergateDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: {namespace: shop, job: mastergate-admin, severity: page}
            exp_annotations:
              summary: No instance of mastergate-admin in shop answers
              description: >-
                They are dead, gone, or out of Prometheus's reach, so no other alert of Mastergate can fire. If the installation was removed
                on purpose, silence this for a day.

  - name: targets vanish, whatever the job is called and also without namespaces, and some come back
    interval: 1m
    input_series:
      - {series: 'mastergate_ready{namespace="shop", job="gate-admin", instance="a"}', values: 1x4 stale}
      - {series: 'mastergate_ready{namespace="shop", job="gate-admin", instance="b"}', values: _x10 1x1500}
      - {series: 'mastergate_ready{namespace="shop", job="other-admin", instance="c"}', values: 1x1510}
      - {series: 'mastergate_ready{job="proxies", instance="d"}', values: 1x4 stale}
    promql_expr_test:
      - expr: &firing count(ALERTS{alertstate="firing"}) by (alertname, namespace, job)
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="MastergateDown", namespace="shop", job="gate-admin"}', value: 1}
          - {labels: '{alertname="MastergateDown", job="proxies"}', value: 1}
      - expr: *firing
        eval_time: 23h
        exp_samples:
          - {labels: '{alertname="MastergateDown", job="proxies"}', value: 1}
      - {expr: *firing, eval_time: 25h, exp_samples: []}

  - name: no instance has ever answered
    interval: 1m
    input_series:
      - {series: 'up{namespace="shop", job="cache-mastergate-admin", instance="a"}', values: 0x5}
      - {series: 'up{namespace="shop", job="mastergate-admin-replicas", instance="b"}', values: 0x5}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="MastergateDown", namespace="shop", job="cache-mastergate-admin"}', value: 1}
          - {labels: '{alertname="MastergateDown", namespace="shop", job="mastergate-admin-replicas"}', value: 1}

  - name: one dead instance of two, and dead targets of other programs, wake nobody
    interval: 1m
    input_series:
      - {series: 'up{namespace="shop", job="mastergate-admin", instance="a"}', values: 1x4 0x10}
      - {series: 'up{namespace="shop", job="mastergate-admin", instance="b"}', values: 1x15}
      - {series: 'up{namespace="shop", job="shop/mastergate-redis", instance="c"}', values: 0x15}
      - {series: 'up{namespace="shop", job="shop-admin", instance="d"}', values: 0x15}
      - {series: 'mastergate_ready{namespace="shop", job="mastergate-admin", instance="a"}', values: 1x4 stale}
      - {series: 'mastergate_ready{namespace="shop", job="mastergate-admin", instance="b"}', values: 1x15}
    promql_expr_test:
      - {expr: *firing, eval_time: 15m, exp_samples: []}

  - name: installations have masters of their own, with the same job or another
    interval: 1m
    input_series:
      - {series: 'mastergate_master_info{namespace="shop", job="j", name="m", addr="a:6379"}', values: 1x5}
      - {series: 'mastergate_master_info{namespace="blog", job="j", name="m", addr="b:6379"}', values: 1x5}
      - {series: 'mastergate_master_info{namespace="blog", job="k", name="m", addr="c:6379"}', values: 1x5}
      - {series: 'mastergate_master_info{namespace="wiki", job="l", name="m", addr="d:6379"}', values: 1x5}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: []}

  - name: a certificate that ends is a warning like any other
    interval: 1m
    input_series:
      - {series: 'mastergate_findings{namespace="shop", job="j", name="m", id="certificate-ends", severity="warning"}', values: 1x6}
    promql_expr_test:
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="MastergateAtRisk", namespace="shop", job="j"}', value: 1}

  - name: each alert names the namespace in trouble, and a healthy one does not hide it
    interval: 1m
    input_series:
      - {series: 'mastergate_ready{namespace="shop", job="j"}', values: 0x20}
      - {series: 'mastergate_ready{namespace="blog", job="j"}', values: 1x20}
      - {series: 'mastergate_serving{namespace="shop", job="j"}', values: 0x20}
      - {series: 'mastergate_serving{namespace="blog", job="j"}', values: 1x20}
      - {series: 'mastergate_master_info{namespace="shop", job="j", addr="a:6379"}', values: 1x20}
      - {series: 'mastergate_master_info{namespace="shop", job="j", addr="b:6379"}', values: 1x20}
      - {series: 'mastergate_findings{namespace="shop", job="j", id="slots-unserved"}', values: 1x20}
      - {series: 'mastergate_findings{namespace="shop", job="j", id="no-quorum"}', values: 1x20}
      - {series: 'mastergate_findings{namespace="shop", job="j", id="writes-unprotected"}', values: 1x20}
      - {series: 'mastergate_findings{namespace="shop", job="j", id="sentinel-disagrees"}', values: 1x20}
      - {series: 'mastergate_findings{namespace="shop", job="j", id="sentinel-down"}', values: 1x20}
      - {series: 'mastergate_findings{namespace="shop", job="j", id="no-replica"}', values: 1x20}
      - {series: 'mastergate_findings{namespace="shop", job="j", id="maxmemory", severity="critical"}', values: 1x20}
      - {series: 'mastergate_findings{namespace="shop", job="j", id="masterauth", severity="warning"}', values: 1x20}
      - {series: 'mastergate_write_losses_total{namespace="shop", job="j"}', values: 0+100x20}
      - {series: 'mastergate_master_changes_total{namespace="shop", job="j"}', values: 0+100x20}
      - {series: 'mastergate_failover_duration_seconds_sum{namespace="shop", job="j"}', values: 0+100x20}
      - {series: 'mastergate_unknown_outcomes_total{namespace="shop", job="j"}', values: 0+100x20}
      - {series: 'mastergate_refused_no_master_total{namespace="shop", job="j"}', values: 0+100x20}
      - {series: 'mastergate_acl_denied_total{namespace="shop", job="j"}', values: 0+100x20}
      - {series: 'mastergate_replica_lag_bytes{namespace="shop", job="j"}', values: 100000000x20}
      - {series: 'mastergate_loop_turn_seconds_bucket{namespace="shop", job="j", le="1"}', values: 0+100x20}
      - {series: 'mastergate_loop_turn_seconds_bucket{namespace="shop", job="j", le="+Inf"}', values: 0+100x20}
      - {series: 'mastergate_config_reload_success{namespace="shop", job="j"}', values: 0x20}
      - {series: 'kube_cronjob_status_last_successful_time{namespace="shop", job="j", cronjob="backup"}', values: -200000x20}
      - {series: 'redis_up{namespace="shop", job="j"}', values: 0x20}
      - {series: 'redis_master_link_up{namespace="shop", job="j"}', values: 0x20}
      - {series: 'redis_aof_last_write_status{namespace="shop", job="j"}', values: 0x20}
      - {series: 'redis_memory_used_bytes{namespace="shop", job="j"}', values: 95x20}
      - {series: 'redis_memory_max_bytes{namespace="shop", job="j"}', values: 100x20}
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, namespace)
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="MastergateNotReady", namespace="shop"}', value: 1}
          - {labels: '{alertname="MastergateNoMaster", namespace="shop"}', value: 1}
          - {labels: '{alertname="MastergateInstancesDisagree", namespace="shop"}', value: 1}
          - {labels: '{alertname="MastergateClusterIncomplete", namespace="shop"}', value: 1}
          - {labels: '{alertname="MastergateNoMajorityOfSentinels", namespace="shop"}', value: 1}
          - {labels: '{alertname="MastergateCommandsFail", namespace="shop"}', value: 1}
          - {labels: '{alertname="MastergateAtRisk", namespace="shop"}', value: 1}
          - {labels: '{alertname="MastergateLostWrites", namespace="shop"}', value: 1}
          - {labels: '{alertname="MastergateNoReplicaInStep", namespace="shop"}', value: 1}
          - {labels: '{alertname="MastergateFailover", namespace="shop"}', value: 1}
          - {labels: '{alertname="RedisBackupMissing", namespace="shop"}', value: 1}
          - {labels: '{alertname="MastergateManyFailovers", namespace="shop"}', value: 1}
          - {labels: '{alertname="MastergateSlowFailover", namespace="shop"}', value: 1}
          - {labels: '{alertname="MastergateUnknownOutcomes", namespace="shop"}', value: 1}
          - {labels: '{alertname="MastergateRefusesCommands", namespace="shop"}', value: 1}
          - {labels: '{alertname="MastergateSentinelDisagrees", namespace="shop"}', value: 1}
          - {labels: '{alertname="MastergateSentinelDown", namespace="shop"}', value: 1}
          - {labels: '{alertname="MastergateReplicaMissing", namespace="shop"}', value: 1}
          - {labels: '{alertname="MastergateReplicaLag", namespace="shop"}', value: 1}
          - {labels: '{alertname="MastergateSlowLoops", namespace="shop"}', value: 1}
          - {labels: '{alertname="MastergateTurnsClientsAway", namespace="shop"}', value: 1}
          - {labels: '{alertname="MastergateConfigurationRefused", namespace="shop"}', value: 1}
          - {labels: '{alertname="RedisDown", namespace="shop"}', value: 1}
          - {labels: '{alertname="RedisReplicaNotInStep", namespace="shop"}', value: 1}
          - {labels: '{alertname="RedisMemoryFull", namespace="shop"}', value: 1}
          - {labels: '{alertname="RedisNotSaved", namespace="shop"}', value: 1}

  - name: a certificate that ends within a week, one that is renewed every two hours, and one of those whose renewal has stopped
    interval: 1m
    input_series:
      - {series: 'mastergate_certificate_remaining_seconds{job="long", front="http"}', values: 86400-60x400}
      - {series: 'mastergate_certificate_remaining_seconds{job="short", front="http"}', values: 10800-60x119 10800-60x119 10800-60x119}
      - {series: 'mastergate_certificate_remaining_seconds{job="stuck", front="redis"}', values: 10800-60x119 10800-60x239}
    promql_expr_test:
      - expr: *firing
        eval_time: 280m
        exp_samples:
          - {labels: '{alertname="MastergateCertificateEnds", job="long"}', value: 1}
          - {labels: '{alertname="MastergateCertificateEnds", job="stuck"}', value: 1}
      - expr: count(ALERTS{severity="page"}) by (alertname, job)
        eval_time: 310m
        exp_samples:
          - {labels: '{alertname="MastergateCertificateExpired", job="stuck"}', value: 1}
