// Package resourceops has the client and the server interfaces that change a volume and show a snapshot. Their
// types are in package openapi.
package resourceops

//go:generate go tool -modfile=../../tools/go.mod oapi-codegen -config ../additions.cfg.yaml -package resourceops -include-operation-ids updateVolume,getSnapshot ../openapi.yaml
