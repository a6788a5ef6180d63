package server

import (
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/ops12"
)

// api12 implements ops12.StrictServerInterface.
type api12 struct{ *Server }

// api12 is operations for those of package ops12.
func (s *Server) api12() *ops12.ServerInterfaceWrapper {
	audit := func(next ops12.StrictHandlerFunc, id string) ops12.StrictHandlerFunc {
		return ops12.StrictHandlerFunc(keepAuditAttrs(openapi.StrictHandlerFunc(next), id))
	}
	return &ops12.ServerInterfaceWrapper{
		Handler: ops12.NewStrictHandlerWithOptions(api12{s}, []ops12.StrictMiddlewareFunc{audit},
			ops12.StrictHTTPServerOptions{
				RequestErrorHandlerFunc:  s.failDecode,
				ResponseErrorHandlerFunc: s.acceptOrFail,
			}),
		ErrorHandlerFunc: s.failDecode,
	}
}
