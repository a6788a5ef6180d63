// Package api is the server's half of the code that is generated from the contract: the interface that package server
// implements, and the decoders of requests. The types of bodies and parameters are those of package openapi.
package api

//go:generate go tool -modfile=../../../tools/go.mod oapi-codegen -config server.cfg.yaml ../../../openapi/openapi.yaml
