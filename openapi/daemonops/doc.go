// Package daemonops has the client and the server interfaces for the maintenance of daemons. Their
// types are in package openapi.
package daemonops

//go:generate go tool -modfile=../../tools/go.mod oapi-codegen -config ../additions.cfg.yaml -package daemonops -include-operation-ids beginMaintenance,endMaintenance ../openapi.yaml
