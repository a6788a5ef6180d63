package server

import (
	"fmt"
	"sync"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/routers"
	"github.com/getkin/kin-openapi/routers/legacy"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/openapi"
)

// contract is what a server takes from the OpenAPI document.
type contract struct {
	json    []byte
	routes  routers.Router
	schemas openapi3.Schemas
	roles   map[*openapi3.Operation][]identity.Role
}

// loadContract parses the document once for all servers of a process. The result is read-only.
//
//nolint:gochecknoglobals // read-only
var loadContract = sync.OnceValues(func() (*contract, error) {
	doc, err := openapi3.NewLoader().LoadFromData(openapi.Document())
	if err != nil {
		return nil, fmt.Errorf("server: load contract: %w", err)
	}
	c := &contract{schemas: doc.Components.Schemas}
	if c.routes, err = legacy.NewRouter(doc); err != nil {
		return nil, fmt.Errorf("server: contract: %w", err)
	}
	if c.json, err = doc.MarshalJSON(); err != nil {
		return nil, fmt.Errorf("server: contract as JSON: %w", err)
	}
	if c.roles, err = readRoles(doc); err != nil {
		return nil, err
	}
	return c, nil
})
