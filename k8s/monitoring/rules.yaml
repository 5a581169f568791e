# Mastergate's alerts, for `rule_files` of Prometheus: what wakes somebody, and what is to be looked at in the morning.
# An installation is a `job` in a `namespace`: every sum keeps both.
groups:
  - name: mastergate-pages
    rules:
      # `up` finds instances that have never answered, but only by the name of their job. The metrics of the last day find an
      # installation of any name, also when its targets are gone.
      - alert: MastergateDown
        expr: >-
          max(up{job=~"mastergate|.*mastergate.*-admin(-replicas)?"}) by (namespace, job) == 0
          or (max(max_over_time(mastergate_ready[1d])) by (namespace, job) unless max(mastergate_ready) by (namespace, job))
        for: 1m
        labels: {severity: page}
        annotations:
          summary: No instance of {{ $labels.job }}{{ with $labels.namespace }} in {{ . }}{{ end }} answers
          description: >-
            They are dead, gone, or out of Prometheus's reach, so no other alert of Mastergate can fire. If the installation was removed
            on purpose, silence this for a day.
      - alert: MastergateNotReady
        expr: sum(mastergate_ready) by (namespace, job) == 0
        for: 30s
        labels: {severity: page}
        annotations:
          summary: No instance of {{ $labels.job }} serves
          description: >-
            `mastergate status` on any of them says why: no master that most sentinels agree on, or one that does not answer. Commands
            wait for failover.hold and are refused then as not executed.
      - alert: MastergateNoMaster
        expr: max(mastergate_serving) by (namespace, job, name) == 0
        for: 30s
        labels: {severity: page}
        annotations:
          summary: No master for {{ $labels.name }}
          description: >-
            Look at the sentinels: `redis-cli -p 26379 SENTINEL CKQUORUM {{ $labels.name }}`. Without a majority of them nobody is promoted.
      - alert: MastergateInstancesDisagree
        expr: count(count(mastergate_master_info == 1) by (namespace, job, name, addr)) by (namespace, job, name) > 1
        for: 15s
        labels: {severity: page}
        annotations:
          summary: Instances of {{ $labels.job }} lead to different masters for {{ $labels.name }}
          description: Some of them may be cut off. `mastergate status` on each shows what its sentinels say.
      - alert: MastergateClusterIncomplete
        expr: max(mastergate_findings{id="slots-unserved"}) by (namespace, job, name) > 0
        for: 30s
        labels: {severity: page}
        annotations:
          summary: A part of the Redis Cluster {{ $labels.name }} has no master
          description: >-
            `mastergate status` names the slots. Commands for them wait for failover.hold and are refused then as not executed. Look for a
            master whose replicas are lost too.
      - alert: MastergateNoMajorityOfSentinels
        expr: max(mastergate_findings{id="no-quorum"}) by (namespace, job, instance, name) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} finds no quorum or majority among the sentinels of {{ $labels.name }}"
          description: >-
            A failover would not happen, or go unnoticed there. Writes stop if the master loses a replica too (sentinel.on_quorum_loss).
      - alert: MastergateCommandsFail
        expr: max(mastergate_findings{severity="critical", id!~"not-serving|slots-unserved"}) by (namespace, job, name, id) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Commands for {{ $labels.name }} fail ({{ $labels.id }})"
          description: "`mastergate status` names the server, the cause and the fix."
      - alert: MastergateCertificateExpired
        expr: min(mastergate_certificate_remaining_seconds) by (namespace, job, front) <= 0
        labels: {severity: page}
        annotations:
          summary: "The certificate of {{ $labels.job }} for {{ $labels.front }} has expired"
          description: No new TLS connection is possible there. Replace its files; Mastergate reads them by itself.
  - name: mastergate-tickets
    rules:
      # A certificate that was renewed within the week is short-lived, so it counts only in the last quarter of its life.
      - alert: MastergateCertificateEnds
        expr: >-
          min(mastergate_certificate_remaining_seconds < 604800 unless (
            changes(mastergate_certificate_remaining_seconds[7d]) > resets(mastergate_certificate_remaining_seconds[7d])
            and mastergate_certificate_remaining_seconds > max_over_time(mastergate_certificate_remaining_seconds[7d]) / 4
          )) by (namespace, job, front)
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The certificate of {{ $labels.job }} for {{ $labels.front }} expires in {{ $value | humanizeDuration }}"
          description: Replace its files; Mastergate reads them by itself.
      - alert: MastergateSurplusReplies
        expr: sum(increase(mastergate_surplus_replies_total[10m])) by (namespace, job) > 0
        labels: {severity: ticket}
        annotations:
          summary: Redis has answered a request twice
          description: The log says whether other clients shared that connection.
      - alert: MastergateAtRisk
        expr: >-
          max(mastergate_findings{severity="warning", id!~"no-quorum|no-replica|sentinel-down|sentinel-disagrees|writes-unprotected"})
          by (namespace, job, name, id) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The next failover of {{ $labels.name }} may go wrong ({{ $labels.id }})"
          description: "`mastergate status` names the server, the cause and the fix."
      - alert: MastergateLostWrites
        expr: max(increase(mastergate_write_losses_total[10m])) by (namespace, job, name) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} has lost acknowledged writes"
          description: The log says how much and from when. The setting writes.confirm prevents it.
      - alert: MastergateNoReplicaInStep
        expr: max(mastergate_findings{id="writes-unprotected"}) by (namespace, job, name) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "No replica of {{ $labels.name }} can confirm writes"
          description: They are refused, or with writes.without_replica set to accept, they are not protected.
      - alert: MastergateFailover
        expr: max(increase(mastergate_master_changes_total[10m])) by (namespace, job, name) > 0
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.name }} has another master"
          description: The status page and the log tell its story, event by event.
      # By kube-state-metrics, where the component backup is used.
      - alert: RedisBackupMissing
        expr: time() - max(kube_cronjob_status_last_successful_time{cronjob=~".*backup"}) by (namespace, cronjob) > 129600
        labels: {severity: ticket}
        annotations:
          summary: No backup by {{ $labels.namespace }}/{{ $labels.cronjob }} for a day and a half
          description: "`kubectl logs` of its last pod says why. The volume may be too small for two copies of the data."
      - alert: MastergateManyFailovers
        expr: max(increase(mastergate_master_changes_total[1h])) by (namespace, job, name) > 3
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.name }} has changed its master more than three times within an hour"
          description: Look for a host under memory pressure, or a down-after-milliseconds that is too short for it.
      - alert: MastergateSlowFailover
        expr: increase(mastergate_failover_duration_seconds_sum[30m]) > 30
        labels: {severity: ticket}
        annotations:
          summary: A failover took unusually long
          description: Votes may have been split, or no replica was fit to be promoted; the sentinels' logs say which.
      - alert: MastergateUnknownOutcomes
        expr: sum(increase(mastergate_unknown_outcomes_total[10m])) by (namespace, job) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value | humanize }} commands may or may not have run"
          description: They were on their way when their master was lost, and were answered by -UNKNOWN or 504.
      - alert: MastergateRefusesCommands
        expr: sum(rate(mastergate_refused_no_master_total[2m])) by (namespace, job) > 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: Commands are refused for want of a master
          description: They waited for failover.hold; none of them has run.
      - alert: MastergateSentinelDisagrees
        expr: max(mastergate_findings{id="sentinel-disagrees"}) by (namespace, job, name) > 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: A sentinel of {{ $labels.name }} names another master than is served
          description: It may be cut off from the others, or have been reconfigured.
      - alert: MastergateSentinelDown
        expr: max(mastergate_findings{id="sentinel-down"}) by (namespace, job, name) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: A sentinel of {{ $labels.name }} does not answer
          description: One more, and nobody can be promoted.
      - alert: MastergateReplicaMissing
        expr: max(mastergate_findings{id="no-replica"}) by (namespace, job, name) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.name }} has a master without a replica that can be promoted"
          description: Nobody could take over, and what the master loses is lost.
      - alert: MastergateReplicaLag
        expr: max(mastergate_replica_lag_bytes) by (namespace, job, name, addr) > 67108864
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: The replica {{ $labels.addr }} is {{ $value | humanize1024 }}B behind
          description: What it lacks would be lost in a failover to it.
      - alert: MastergateSlowLoops
        expr: histogram_quantile(0.99, sum(rate(mastergate_loop_turn_seconds_bucket[5m])) by (le, namespace, job, instance)) > 0.1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: Loops of {{ $labels.instance }} work for {{ $value }} s at a time
          description: The processor is short, or somebody sends very large requests.
      - alert: MastergateTurnsClientsAway
        expr: sum(rate(mastergate_acl_denied_total[5m])) by (namespace, job, reason) > 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: Clients are turned away ({{ $labels.reason }})
          description: A password that was changed in one place only, an allowlist that is too narrow, listen.max_clients, or somebody who guesses.
      - alert: MastergateConfigurationRefused
        expr: min(mastergate_config_reload_success) by (namespace, job, instance) == 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has refused a new configuration"
          description: The one from before is in force. The log says what is wrong, with file and line.
