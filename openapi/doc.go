// Package openapi holds the control plane's API contract, openapi.yaml, and the
// code that is generated from it: the types and the Go client.
//
// # What it promises
//
// "go generate ./openapi" generates all files named *.gen.go from openapi.yaml.
// Don't edit them: the pre-merge checks compare them with the contract. An optional
// member whose absence differs from its zero value is a pointer, or its comment says
// otherwise. Other optional members are left out of the JSON when they are zero.
//
// A response has a decoded member, such as JSON200, for each status of success. [Check] turns every other response into
// an error. ClientInterface and ClientWithResponsesInterface gain a method with each new operation, so embed them if
// you implement them.
//
// # What it assumes
//
// The generated decoders check no ranges. The server must validate requests against
// the contract, as package server does.
//
// # Concurrency
//
// Client and ClientWithResponses may be used concurrently. An EventReader
// belongs to one goroutine.
//
// # On the wire
//
// JSON as the contract describes it, problem+json for errors (see Problem), and
// server-sent events (see EventReader).
package openapi
