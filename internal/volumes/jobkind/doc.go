// Package jobkind is the one table of the kinds of jobs. API servers, the owners of jobs, and clients all ask it.
//
// A new kind needs a row here, a value of JobKind in openapi.yaml, and a function in volume/manage/jobkinds.go. It may
// have a check in store/internal/jobs/kinds.go. `make generate` rewrites the lists in the contract, the TypeScript
// client, the dashboard and the manual.
package jobkind

//go:generate go test -vet=off -run TestLists . -update
