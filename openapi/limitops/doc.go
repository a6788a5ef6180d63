// Package limitops has the client and the server interfaces for the limits of volumes and for
// quotas. Their types are in package openapi.
package limitops

//go:generate go tool -modfile=../../tools/go.mod oapi-codegen -config ../additions.cfg.yaml -package limitops -include-operation-ids getVolumeLimits,setVolumeLimits,reserveGrowth,listQuotas,getQuota,setQuota,deleteQuota ../openapi.yaml
