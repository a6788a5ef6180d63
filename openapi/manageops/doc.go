// Package manageops has the client and the server interfaces of the operations that came with
// release 0.10.0. They manage volumes and hosts: changes of a volume, limits, quotas, policies and maintenance.
// Their types are in package openapi.
package manageops

//go:generate go tool -modfile=../../tools/go.mod oapi-codegen -config ../additions.cfg.yaml -package manageops -include-operation-ids updateVolume,getSnapshot,beginMaintenance,endMaintenance,getVolumeLimits,setVolumeLimits,reserveGrowth,listQuotas,getQuota,setQuota,deleteQuota,listPolicies,getPolicy,setPolicy,deletePolicy,listTargets,listBackups,getProtection,setProtection,reportProtection,listMasterKeys,recordVolumeKeys,unwrapVolumeKeys,rewrapVolumeKeys ../openapi.yaml
