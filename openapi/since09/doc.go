// Package since09 has the client and the server interfaces of the operations that release 0.9.0
// added. Their types are in package openapi.
package since09

//go:generate go tool -modfile=../../tools/go.mod oapi-codegen -config ../additions.cfg.yaml -package since09 -include-operation-ids listJobs,createJob,getJob,cancelJob,reportJob,claimJob,volumeFlattened,reconcileVolume,listSnapshotChanges,claimTransfer ../openapi.yaml
