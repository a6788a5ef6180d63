package: openapi
output: server.gen.go
generate:
  chi-server: true
  strict-server: true
output-options:
  overlay: {path: released.overlay.yaml}
  prefer-skip-optional-pointer: true
  prefer-skip-optional-pointer-with-omitzero: true
  # This list is closed: another method would break programs that implement the generated
  # interfaces. New operations are generated with additions.cfg.yaml.
  include-operation-ids: [
    abandonReplacement, announceGateway, cancelOperator, changeCopies, changeReplicas, closeLog, createLog,
    createSnapshot, createVolume, deleteDaemon, deleteLog, deleteSnapshot, deleteVolume, drainDaemon, getDaemon,
    getEvents, getHealth, getHistory, getLog, getOperator, getOperatorSettings, getPlacement, getReady, getStatus,
    getVolume, getVolumeHosts, grantRead, heartbeatDaemon, listDaemons, listHost, listJournal, listKeys, listLogs,
    listOperators, listSnapshots, listVolumes, moveVolume, moveVolumeStore, nextSnapshotTask, openLog,
    pauseOperators, recordLogEvent, registerDaemon, releaseHost, removeStoredCopy, renameVolume, renewLog,
    replaceVolumeLog, reportStore, reportVolume, resizeVolume, resumeOperators, retireKey, retireVolume,
    rotateKeys, setLogOwner, setOperatorLimits, startReplacement, undrainDaemon, volumeArrived
  ]
  name-normalizer: ToCamelCaseWithInitialisms
  additional-initialisms: [LSN, PID, RNIC, TTL]
