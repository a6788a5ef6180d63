// Package volumeops has the client and the server interfaces for the work on volumes: jobs,
// changed blocks, copies, publications, and what the owners of jobs and transfers report. Their types are in package openapi.
package volumeops

//go:generate go tool -modfile=../../tools/go.mod oapi-codegen -config ../additions.cfg.yaml -package volumeops -include-operation-ids listJobs,createJob,getJob,cancelJob,reportJob,claimJob,volumeFlattened,reconcileVolume,listSnapshotChanges,claimTransfer,getSpace,moveCopy,setCopyPolicy,drainDisk,forgetDisk,publishVolume,unpublishVolume,reportPublication,getVolumeClients,changeVolumeClient,announceProxy ../openapi.yaml
