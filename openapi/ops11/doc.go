// Package ops11 is the generated client for the operations that release 0.11.0 has added. apiclient.Ops11 returns it,
// and openapi.Check reads its errors.
package ops11

//go:generate -command gen go tool -modfile=../../tools/go.mod oapi-codegen -package ops11 -include-operation-ids rollbackVolume,listVolumeBackups,listDestinations,testDestination,forgetDestination,beginSilence,endSilence
//go:generate gen -config client.cfg.yaml ../openapi.yaml
//go:generate gen -config server.cfg.yaml ../openapi.yaml
