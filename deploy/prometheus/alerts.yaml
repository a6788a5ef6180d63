# Alert rules for Prometheus: one for each kind of alarm, which docs/reference/alarms.md lists. Scrape all API servers of
# a cluster in one job. `for` lets restarts and repairs pass; `graven status` shows an alarm at once.
groups:
  - name: graven
    rules:
      - alert: GravenServersDown
        expr: max by (job) (up) == 0 and on (job) last_over_time(graven_view_revision[1d])
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No API server answers
          description: Open logs and served volumes keep working. Start the servers; until then, nothing can be opened or repaired.
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#the-control-plane-is-unavailable
      - alert: GravenNotReady
        expr: min by (job, kind, severity) (graven_alarms{kind="not-ready"}) > 0
        for: 1m
        annotations:
          summary: No API server has current data from etcd
          description: &status "`graven status` shows the cause, what it affects, and what to do."
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#not-ready
      - alert: GravenEtcdNoSpace
        expr: max by (job, kind, severity) (graven_alarms{kind="etcd-no-space"}) > 0
        for: 1m
        annotations:
          summary: etcd has reached its quota and refuses writes
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#etcd-no-space
      - alert: GravenEtcdCorrupt
        expr: max by (job, kind, severity) (graven_alarms{kind="etcd-corrupt"}) > 0
        for: 1m
        annotations:
          summary: etcd's members differ
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#etcd-corrupt
      - alert: GravenCredentialFile
        expr: max by (job, kind, severity) (graven_alarms{kind="credential-file"}) > 0
        for: 1m
        annotations:
          summary: An API server can't use a file with tokens, keys or certificates
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#credential-file
      - alert: GravenLogUnavailable
        expr: max by (job, kind, severity) (graven_alarms{kind="log-unavailable"}) > 0
        for: 1m
        annotations:
          summary: Logs have too few up-to-date replicas to be written
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#log-unavailable
      - alert: GravenVolumeUnavailable
        expr: max by (job, kind, severity) (graven_alarms{kind="volume-unavailable"}) > 0
        for: 1m
        annotations:
          summary: Volumes have no complete copy that can be read
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#volume-unavailable
      - alert: GravenVolumeDamaged
        expr: max by (job, kind, severity) (graven_alarms{kind="volume-damaged"}) > 0
        for: 1m
        annotations:
          summary: Volumes have blocks that can't be read
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#volume-damaged
      - alert: GravenVolumeWritesFail
        expr: max by (job, kind, severity) (graven_alarms{kind="volume-writes-fail"}) > 0
        for: 1m
        annotations:
          summary: Writes to volumes fail, because their stores are full
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#volume-writes-fail
      - alert: GravenVolumeWritesWait
        expr: max by (job, kind, severity) (graven_alarms{kind="volume-writes-wait"}) > 0
        for: 1m
        annotations:
          summary: Writes to volumes wait
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#volume-writes-wait
      - alert: GravenGatewayLost
        expr: max by (job, kind, severity) (graven_alarms{kind="gateway-lost"}) > 0
        for: 1m
        annotations:
          summary: Volumes have lost their gateways
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#gateway-lost
      - alert: GravenPublicationDown
        expr: max by (job, kind, severity) (graven_alarms{kind="publication-down"}) > 0
        for: 1m
        annotations:
          summary: Published volumes have no gateway
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#publication-down
      - alert: GravenClientContested
        expr: max by (job, kind, severity) (graven_alarms{kind="client-contested"}) > 0
        for: 1m
        annotations:
          summary: Several machines use a volume under one name
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#client-contested
      - alert: GravenMappingUnconfirmed
        expr: max by (job, kind, severity) (graven_alarms{kind="mapping-unconfirmed"}) > 0
        for: 1m
        annotations:
          summary: NVMe hosts wait after a restore of etcd
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#mapping-unconfirmed
      - alert: GravenMappingPaths
        expr: max by (job, kind, severity) (graven_alarms{kind="mapping-paths"}) > 0
        for: 5m
        annotations:
          summary: NVMe hosts have fewer than two paths
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#mapping-paths
      - alert: GravenVolumeStore
        expr: max by (job, kind, severity) (graven_alarms{kind="volume-store"}) > 0
        for: 1m
        annotations:
          summary: Gateways can't use their stores; writes stop when the logs are full
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#volume-store
      - alert: GravenOperatorsBraked
        expr: max by (job, kind, severity) (graven_alarms{kind="operators-braked"}) > 0
        for: 5m
        annotations:
          summary: Too many daemons are down, so automatic repair is stopped
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#operators-braked
      - alert: GravenDaemonDown
        expr: max by (job, kind, severity) (graven_alarms{kind="daemon-down"}) > 0
        for: 5m
        annotations:
          summary: Daemons are down
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#daemon-down
      - alert: GravenDaemonUnreachable
        expr: max by (job, kind, severity) (graven_alarms{kind="daemon-unreachable"}) > 0
        for: 5m
        annotations:
          summary: Writers can't connect to daemons
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#daemon-unreachable
      - alert: GravenDaemonFlapping
        expr: max by (job, kind, severity) (graven_alarms{kind="daemon-flapping"}) > 0
        for: 1m
        annotations:
          summary: Daemons keep failing and returning
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#daemon-flapping
      - alert: GravenDaemonUnhealthy
        expr: max by (job, kind, severity) (graven_alarms{kind="daemon-unhealthy"}) > 0
        for: 10m
        annotations:
          summary: Daemons' media are slow, full or broken
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#daemon-unhealthy
      - alert: GravenLogDegraded
        expr: max by (job, kind, severity) (graven_alarms{kind="log-degraded"}) > 0
        for: 15m
        annotations:
          summary: Logs have fewer up-to-date replicas than they should
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#log-degraded
      - alert: GravenReplicaMissing
        expr: max by (job, kind, severity) (graven_alarms{kind="replica-missing"}) > 0
        for: 5m
        annotations:
          summary: Daemons can't find replicas
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#replica-missing
      - alert: GravenReplicaSuspect
        expr: max by (job, kind, severity) (graven_alarms{kind="replica-suspect"}) > 0
        for: 15m
        annotations:
          summary: Replicas are damaged
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#replica-suspect
      - alert: GravenVolumeCopies
        expr: max by (job, kind, severity) (graven_alarms{kind="volume-copies"}) > 0
        for: 15m
        annotations:
          summary: Volumes have too few complete copies
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#volume-copies
      - alert: GravenVolumeUnstored
        expr: max by (job, kind, severity) (graven_alarms{kind="volume-unstored"}) > 0
        for: 15m
        annotations:
          summary: Volumes without a gateway have writes that are only in their logs
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#volume-unstored
      - alert: GravenMasterKey
        expr: max by (job, kind, severity) (graven_alarms{kind="master-key"}) > 0
        for: 1m
        annotations:
          summary: An API server can't use a master key
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#master-key
      - alert: GravenVolumeSplit
        expr: max by (job, kind, severity) (graven_alarms{kind="volume-split"}) > 0
        for: 5m
        annotations:
          summary: Volumes were written at two sites
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#volume-split
      - alert: GravenBackupDamaged
        expr: max by (job, kind, severity) (graven_alarms{kind="backup-damaged"}) > 0
        for: 5m
        annotations:
          summary: Backups can't be restored
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#backup-damaged
      - alert: GravenBackupTarget
        expr: max by (job, kind, severity) (graven_alarms{kind="backup-target"}) > 0
        for: 5m
        annotations:
          summary: Agents can't use a backup target
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#backup-target
      - alert: GravenRetentionStopped
        expr: max by (job, kind, severity) (graven_alarms{kind="retention-stopped"}) > 0
        for: 5m
        annotations:
          summary: Expired backups or snapshots are not deleted
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#retention-stopped
      - alert: GravenPolicyLate
        expr: max by (job, kind, severity) (graven_alarms{kind="policy-late"}) > 0
        for: 5m
        annotations:
          summary: Snapshots, backups or standbys are late
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#policy-late
      - alert: GravenGuestFrozen
        expr: max by (job, kind, severity) (graven_alarms{kind="guest-frozen"}) > 0
        annotations:
          summary: A guest stays frozen after a snapshot
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#guest-frozen
      - alert: GravenGuestFreeze
        expr: max by (job, kind, severity) (graven_alarms{kind="guest-freeze"}) > 0
        for: 5m
        annotations:
          summary: Guests are not frozen for snapshots
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#guest-freeze
      - alert: GravenKitOutdated
        expr: max by (job, kind, severity) (graven_alarms{kind="kit-outdated"}) > 0
        for: 5m
        annotations:
          summary: The recovery kit is outdated
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#kit-outdated
      - alert: GravenGatewayOutdated
        expr: max by (job, kind, severity) (graven_alarms{kind="gateway-outdated"}) > 0
        for: 1m
        annotations:
          summary: Gateways are too old for upgraded agents
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#gateway-outdated
      - alert: GravenVolumeUndeleted
        expr: max by (job, kind, severity) (graven_alarms{kind="volume-undeleted"}) > 0
        for: 15m
        annotations:
          summary: Deletions of volumes have begun, and have not ended
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#volume-undeleted
      - alert: GravenVolumeUnreconciled
        expr: max by (job, kind, severity) (graven_alarms{kind="volume-unreconciled"}) > 0
        for: 5m
        annotations:
          summary: Volumes have not been compared with their stores since etcd was restored
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#volume-unreconciled
      - alert: GravenRecordOutdated
        expr: max by (job, kind, severity) (graven_alarms{kind="record-outdated"}) > 0
        for: 5m
        annotations:
          summary: The restored etcd differs from what stores and daemons have
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#record-outdated
      - alert: GravenStoreDisk
        expr: max by (job, kind, severity) (graven_alarms{kind="store-disk"}) > 0
        for: 10m
        annotations:
          summary: Store disks have failed, are slow or are nearly full
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#store-disk
      - alert: GravenEtcdMemberDown
        expr: max by (job, kind, severity) (graven_alarms{kind="etcd-member-down"}) > 0
        for: 10m
        annotations:
          summary: A member of etcd is down
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#etcd-member-down
      - alert: GravenEtcdNearlyFull
        expr: max by (job, kind, severity) (graven_alarms{kind="etcd-nearly-full"}) > 0
        for: 10m
        annotations:
          summary: etcd will soon reach its quota
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#etcd-nearly-full
      - alert: GravenCertificate
        expr: max by (job, kind, severity) (graven_alarms{kind="certificate"}) > 0
        for: 10m
        annotations:
          summary: A certificate in use expires soon, or has expired
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#certificate
      - alert: GravenKeyToken
        expr: max by (job, kind, severity) (graven_alarms{kind="key-token"}) > 0
        for: 1m
        annotations:
          summary: An API server's token for the key service expires soon
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#key-token
      - alert: GravenDestination
        expr: max by (job, kind, severity) (graven_alarms{kind="destination"}) > 0
        for: 5m
        annotations:
          summary: A destination of notifications gets no messages
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#destination
      - alert: GravenQuarantine
        expr: max by (job, kind, severity) (graven_alarms{kind="quarantine"}) > 0
        for: 1h
        annotations:
          summary: Pools hold replicas that the control plane does not know
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#quarantine
      - alert: GravenOperatorsPaused
        expr: max by (job, kind, severity) (graven_alarms{kind="operators-paused"}) > 0
        for: 4h
        annotations:
          summary: Automatic repair is still paused
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#operators-paused
      - alert: GravenVolatileMedia
        expr: max by (job, kind, severity) (graven_alarms{kind="volatile-media"}) > 0
        for: 10m
        annotations:
          summary: Pools are in memory, and are lost with a restart
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#volatile-media
      - alert: GravenReplacement
        expr: max by (job, kind, severity) (graven_alarms{kind="replacement"}) > 0
        for: 1h
        annotations:
          summary: The rebuild of replicas is taking a long time
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#replacement
      - alert: GravenNoRoomToRebuild
        expr: max by (job) (graven_space_unrebuildable_bytes) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The other hosts may have no room for the copies of a lost host
          description: "`graven df` shows how much is lacking. Add disks, or delete volumes and snapshots."
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#no-spare-room
      - alert: GravenHostManager
        expr: max by (job, kind, severity) (graven_alarms{kind="host-manager"}) > 0
        for: 5m
        annotations:
          summary: A host's manager fails at a duty, such as saving etcd, or does not answer
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#host-manager
      - alert: GravenRebuildStalled
        expr: min by (job) (min_over_time(graven_space_backlog_bytes{kind="rebuild"}[1h])) > 0 and min by (job) (delta(graven_space_backlog_bytes{kind="rebuild"}[1h])) >= 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The rebuild of copies has made no progress for an hour
          description: *status
          runbook_url: https://github.com/gravenio/graven/blob/HEAD/docs/operate/troubleshooting.md#volume-copies
