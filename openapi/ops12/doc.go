// Package ops12 is the generated client for the operations that release 0.12.0 has added. apiclient.Ops12 returns it,
// and openapi.Check reads its errors.
package ops12

//go:generate -command gen go tool -modfile=../../tools/go.mod oapi-codegen -package ops12 -include-operation-ids planRecovery,mapVolume,unmapVolume
//go:generate gen -config client.cfg.yaml ../openapi.yaml
//go:generate gen -config server.cfg.yaml ../openapi.yaml
