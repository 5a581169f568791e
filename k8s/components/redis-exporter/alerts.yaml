apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: redis
spec:
  groups:
    - name: redis
      rules:
        - alert: RedisDown
          expr: redis_up == 0
          for: 2m
          labels: {severity: ticket}
          annotations:
            summary: "{{ $labels.namespace }}/{{ $labels.pod }} does not answer"
            description: The others go on without it. The next loss may cost the service.
        - alert: RedisReplicaNotInStep
          expr: redis_master_link_up == 0
          for: 5m
          labels: {severity: ticket}
          annotations:
            summary: "{{ $labels.namespace }}/{{ $labels.pod }} does not follow the master"
            description: Its log says why. It cannot take over.
        - alert: RedisMemoryFull
          expr: redis_memory_used_bytes / redis_memory_max_bytes > 0.9 and redis_memory_max_bytes > 0
          for: 10m
          labels: {severity: page}
          annotations:
            summary: "{{ $labels.namespace }}/{{ $labels.pod }} has used 90 % of its memory"
            description: When it is full, writes are refused. Give the servers more memory, or let redis.conf say which keys go.
        - alert: RedisNotSaved
          expr: redis_aof_last_write_status == 0 or redis_rdb_last_bgsave_status == 0
          for: 10m
          labels: {severity: page}
          annotations:
            summary: "{{ $labels.namespace }}/{{ $labels.pod }} cannot write to its volume"
            description: The volume may be full. What the server has in memory is lost when it ends.
