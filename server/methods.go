package server

import (
	"net/http"
	"slices"
	"strings"

	"github.com/go-chi/chi/v5"
)

const readyPath = "/readyz"

// asGet returns the method whose handler answers the request. GET's handler also answers
// HEAD; the HTTP server then leaves out the body.
func asGet(method string) string {
	if method == http.MethodHead {
		return http.MethodGet
	}
	return method
}

// routeHeadAsGet makes the router treat a HEAD request as GET.
func routeHeadAsGet(r *http.Request) {
	if c := chi.RouteContext(r.Context()); c != nil {
		c.RouteMethod = asGet(r.Method)
	}
}

// methods returns the methods that the request's path takes, sorted, and the path as the
// contract writes it. It returns none if the contract has no such path.
func (s *Server) methods(r *http.Request) (allow []string, path string) {
	for _, m := range []string{http.MethodDelete, http.MethodGet, http.MethodHead, http.MethodPatch, http.MethodPost, http.MethodPut} {
		other := *r
		other.Method = m
		if route, _ := s.find(&other); route != nil {
			allow, path = append(allow, m), route.Path
		}
	}
	if len(allow) > 0 {
		allow = append(allow, http.MethodOptions)
		slices.Sort(allow)
	}
	return allow, path
}

// answerOptions lists the path's methods in Allow. It needs no authentication, because the
// contract is public. Some load balancers check /readyz with OPTIONS, so it fails there
// if the server is not ready, as GET does.
func (s *Server) answerOptions(w http.ResponseWriter, r *http.Request) {
	allow, path := s.methods(r)
	if len(allow) == 0 {
		s.fail(w, r, errNoPath)
		return
	}
	infoOf(r).route = path
	w.Header().Set("Allow", strings.Join(allow, ", "))
	if path != readyPath {
		return
	}
	if err := s.store.Ready(); err != nil {
		s.fail(w, r, err)
	}
}
