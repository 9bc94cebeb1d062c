# Prometheus alert rules. An ensemble is one `job`, in one `namespace` if the targets have that label.
# ZooKeeper's metric names have no prefix, so rules on common names are joined with has_leader.
groups:
  - name: oxkeeper
    rules:
      # It also fires when no server answers, for a day after the last one did.
      - alert: OxkeeperNoLeader
        expr: |
          group by (namespace, job) (max_over_time(has_leader[1d]))
          and group by (namespace, job) (up)
          unless group by (namespace, job) (has_leader == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Ensemble {{ $labels.job }} has no leader and serves no writes.
          description: Start the stopped servers and check the network between them. `oxkeeper doctor` names the cause.

      - alert: OxkeeperQuorumAtRisk
        expr: |
          synced_followers + 1 < quorum_size
          and synced_followers <= floor(quorum_size / 2)
          and is_leader == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Ensemble {{ $labels.job }} loses its quorum if one more voter fails.
          description: Restart no server. `oxkeeper member list` shows which voters are missing.

      - alert: OxkeeperServerDown
        expr: up == 0 and on (namespace, job) max_over_time(has_leader[1d])
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Prometheus cannot scrape {{ $labels.instance }}.
          description: Check that the server runs, and that admin.serverAddress lets Prometheus reach it.

      - alert: OxkeeperServerNotInQuorum
        expr: has_leader == 0 and on (namespace, job) has_leader == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} runs, but has not joined the leader."
          description: Read its log, and check its server list and the quorum and election ports.

      # A rolling restart of five servers can move the leader five times.
      - alert: OxkeeperFrequentLeaderChanges
        expr: max by (namespace, job) (changes(current_epoch[30m])) > 5
        labels: {severity: warning}
        annotations:
          summary: Ensemble {{ $labels.job }} has changed its leader {{ $value }} times in 30 minutes.
          description: Look for slow disks, CPU throttling and packet loss.

      # The start time is rounded, and can alternate between two seconds. A step back cancels a step forward.
      # has_leader leaves out other programs; over time, because the server is down between its starts.
      - alert: OxkeeperFrequentRestarts
        expr: >-
          changes(process_start_time_seconds[30m]) - 2 * resets(process_start_time_seconds[30m]) > 3
          and last_over_time(has_leader[30m])
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has restarted {{ $value }} times in 30 minutes."
          description: Read the end of its previous log, and check whether it was killed for its memory.

      - alert: OxkeeperFollowerLag
        expr: follower_lag > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Server {{ $labels.key }} of {{ $labels.job }} is {{ $value }} transactions behind.
          description: Its clients read old data. Check its disk and its network.

      - alert: OxkeeperSlowDisk
        expr: rate(fsynctime_sum[5m]) / rate(fsynctime_count[5m]) > 100
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} takes {{ $value | printf "%.0f" }} ms to sync its log.'
          description: Give dataLogDir a faster disk, or one that nothing else uses.

      - alert: OxkeeperDiskNearlyFull
        expr: >-
          (data_dir_free_bytes / data_dir_total_bytes < 0.1 or log_dir_free_bytes / log_dir_total_bytes < 0.1)
          and has_leader
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "A data volume of {{ $labels.instance }} has {{ $value | humanizePercentage }} free."
          description: Writes block when it is full. Enlarge it, or set autopurge.purgeInterval or oxkeeper.diskLimit.

      - alert: OxkeeperDiskLimitExceeded
        expr: disk_used_bytes / (disk_limit_bytes > 0) > 1 and has_leader
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of oxkeeper.diskLimit."
          description: Its log says what it cannot purge. Raise the limit, or delete unused nodes.

      - alert: OxkeeperHistoryShort
        expr: max_over_time(history_age_seconds[15m]) < 600 and time() - process_start_time_seconds > 900
        labels: {severity: warning}
        annotations:
          summary: "The history of {{ $labels.instance }} reaches back only {{ $value | humanizeDuration }}."
          description: Undelete and backups need it. Raise autopurge.snapRetainCount or oxkeeper.diskLimit.

      - alert: OxkeeperRequestsQueued
        expr: outstanding_requests > 500 and has_leader
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} unanswered requests."
          description: Check for a full or slow disk. `oxkeeper top` shows the busiest clients.

      # The pause of an election leaves the range before `for` ends. A few requests have no percentile,
      # and the delays of tenant limits are intended.
      - alert: OxkeeperSlowRequests
        expr: |
          histogram_quantile(0.99, rate(request_latency_seconds_bucket[5m])) > 1
          and rate(request_latency_seconds_count[5m]) > 1
          and on (namespace, job, instance) has_leader
          unless on (namespace, job, instance)
            sum without (stage) (rate(request_stage_seconds_total{stage="limit"}[5m]))
            > 0.5 * sum without (stage) (rate(request_stage_seconds_total[5m]))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "1% of the {{ $labels.type }}s on {{ $labels.instance }} take over {{ $value | humanizeDuration }}."
          description: "`oxkeeper top --slow` shows the slow requests, and where they have waited."

      # Clients that exit without closing their sessions cause a steady rate, so it takes a jump too.
      - alert: OxkeeperMassSessionExpiry
        expr: |
          sum by (namespace, job) (increase(stale_sessions_expired[5m])) > 20
          and sum by (namespace, job) (increase(stale_sessions_expired[5m]))
            > 0.2 * max by (namespace, job) (max_over_time(global_sessions[10m]))
          and sum by (namespace, job) (rate(stale_sessions_expired[5m]))
            > 5 * sum by (namespace, job) (rate(stale_sessions_expired[10m] offset 5m))
          and on (namespace, job) has_leader
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value | printf "%.0f" }} sessions of {{ $labels.job }} have expired in 5 minutes.'
          description: Their ephemeral nodes and locks are gone. Check the clients' hosts and network, and `oxkeeper events`.

      # The base is the peak of a whole earlier day, so neither a daily cycle nor a server that is
      # loading its data counts as growth. A new ensemble gets two days to fill.
      - alert: OxkeeperTreeGrowing
        expr: |
          (
            max by (namespace, job) (znode_count)
              > 1.5 * max by (namespace, job) (max_over_time(znode_count[1d] offset 1d)) + 100000
            or max by (namespace, job) (approximate_data_size)
              > 1.5 * max by (namespace, job) (max_over_time(approximate_data_size[1d] offset 1d)) + 100 * 1024 * 1024
          )
          and on (namespace, job) last_over_time(has_leader[1d] offset 2d)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The tree of {{ $labels.job }} has grown by more than half since yesterday's peak.
          description: Look for a client that creates nodes and never deletes them. `oxkeeper top` shows the busiest paths.

      - alert: OxkeeperMemoryNearLimit
        expr: memory_used_bytes / (memory_limit_bytes > 0) > 0.85 and has_leader
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory limit."
          description: Delete unused nodes, or raise oxkeeper.memoryLimit before writes are refused.

      - alert: OxkeeperWritesRefused
        expr: increase(memory_refused_writes[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes because of its memory limit."
          description: Delete unused nodes, or raise oxkeeper.memoryLimit.

      - alert: OxkeeperFileDescriptorsNearLimit
        expr: open_file_descriptor_count / max_file_descriptor_count > 0.85 and has_leader
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors."
          description: Look for a client that leaks connections, or raise the limit of open files.

      - alert: OxkeeperCertificateExpiring
        expr: certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The certificate of the {{ $labels.key }} port of {{ $labels.instance }} has less than 14 days left.
          description: Renew it. If its file is new already, look for a failed reload in the log, or restart the server.

      # Every rolling change passes through a difference. Members without the metric are not compared.
      - alert: OxkeeperSettingsDiffer
        expr: max by (namespace, job) (settings_checksum) != min by (namespace, job) (settings_checksum)
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: The members of {{ $labels.job }} run with different settings.
          description: "`oxkeeper settings diff` shows them. Correct zoo.cfg, and reload or restart those members."

      - alert: OxkeeperDataNeedsRepair
        expr: data_needs_repair == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not trust its data and does not vote."
          description: It needs a leader to repair itself. Read its log and check its disk.

      # A backup reports to the server that it reads from, which forgets that when it restarts. The
      # alert's own series keeps it firing after the last report has left the range.
      - alert: OxkeeperBackupTooOld
        expr: |
          min by (namespace, job) (backup_age_seconds) > 3600
          or (
            group by (namespace, job) (
              max_over_time(backup_age_seconds[7d])
              or max_over_time(ALERTS{alertname="OxkeeperBackupTooOld"}[1d])
            )
            and group by (namespace, job) (up)
            unless group by (namespace, job) (max_over_time(backup_age_seconds[1h]))
          )
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The backup of {{ $labels.job }} cannot restore the last hour.
          description: Check that `oxkeeper backup` runs, and read its output.

      - alert: OxkeeperDigestMismatch
        expr: increase(digest_mismatches_count[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: The tree of {{ $labels.instance }} has differed from the leader's.
          description: Read its log for the zxid and the repair, and check its disk and memory.

      - alert: OxkeeperAuditRecordsDropped
        expr: increase(audit_records_dropped[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has dropped audit records."
          description: Its log output is blocked. Check the disk or the program that reads it.
