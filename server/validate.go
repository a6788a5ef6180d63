package server

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"mime"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"
	"github.com/gravenio/graven/internal/files/textfile"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// route finds the contract's operation that the request calls.
func (s *Server) route(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := checkPath(r); err != nil {
			s.fail(w, r, err)
			return
		}
		if r.Method == http.MethodOptions {
			s.answerOptions(w, r)
			return
		}
		if err := s.locate(r); err != nil {
			s.fail(w, r, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// locate stores the request's operation in its requestInfo.
func (s *Server) locate(r *http.Request) error {
	route, params := s.find(r)
	if route == nil {
		return s.noRoute(r)
	}
	info := infoOf(r)
	info.route, info.operation, info.found, info.params = route.Path, route.Operation, route, params
	info.headOnly = r.Method == http.MethodHead
	routeHeadAsGet(r)
	return nil
}

// requireView refuses requests for the cluster's objects until the server has read them: an empty view would deny what exists.
// Clients then ask the next server.
func (s *Server) requireView(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if path := infoOf(r).route; s.store != nil && strings.HasPrefix(path, "/v1/") && path != "/v1/status" {
			if err := s.store.View().Filled(); err != nil {
				s.fail(w, r, err)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

// validate refuses requests that break the contract, and lists their wrong fields.
func (s *Server) validate(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := s.check(w, r); err != nil {
			s.fail(w, r, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// check validates the request. It reads the body and replaces it with the bytes read.
func (s *Server) check(w http.ResponseWriter, r *http.Request) error {
	route, params := infoOf(r).found, infoOf(r).params
	if err := checkQuery(route, r); err != nil {
		return err
	}
	joinLines(r.Header, ifMatchHeader)
	unquoteKey(r.Header)
	streamed := isUpload(r)
	if streamed { // the validator would read the body into memory
		r = r.Clone(r.Context())
		r.Body = http.NoBody
	} else if route.Operation.RequestBody != nil {
		if err := s.readBody(w, r); err != nil {
			return err
		}
	}
	input := &openapi3filter.RequestValidationInput{
		Request: r, Route: route, PathParams: params,
		Options: &openapi3filter.Options{
			MultiError: true, SkipSettingDefaults: true, ExcludeRequestBody: streamed,
			AuthenticationFunc: openapi3filter.NoopAuthenticationFunc, // admit has authenticated the client
		},
	}
	err := openapi3filter.ValidateRequest(r.Context(), input)
	if err != nil && route.Operation.Extensions["x-ignores-unknown"] == true {
		if dropped, derr := dropUnknown(r, err); derr != nil {
			return derr
		} else if dropped {
			err = openapi3filter.ValidateRequest(r.Context(), input)
		}
	}
	return explain(err)
}

// checkPath refuses an encoded slash: no ID contains one, and the contract's router would
// see it as a separator. The other escapes are decoded here for chi's router.
func checkPath(r *http.Request) error {
	if strings.Contains(strings.ToLower(r.URL.EscapedPath()), "%2f") {
		return invalid("path", "must not contain an encoded slash (%%2F); IDs match [a-z0-9][a-z0-9._-]{0,62}")
	}
	r.URL.RawPath = ""
	return nil
}

// find returns the contract's operation for the request, or nil. The contract's router
// also matches /v1/logs/ with /v1/logs/{log} and an empty parameter; find refuses that.
func (s *Server) find(r *http.Request) (*routers.Route, map[string]string) {
	asked := *r
	asked.Method = asGet(r.Method)
	route, params, err := s.contract.routes.FindRoute(&asked)
	if err != nil {
		return nil, nil
	}
	for _, v := range params {
		if v == "" {
			return nil, nil
		}
	}
	return route, params
}

// noRoute returns the error for an unknown path, or for a method that the path does not take.
func (s *Server) noRoute(r *http.Request) error {
	allow, _ := s.methods(r)
	if len(allow) == 0 {
		return errNoPath
	}
	return &methodError{strings.Join(allow, ", ")}
}

// checkQuery refuses unknown parameters. Ignoring one would hide a typing error in a
// filter.
func checkQuery(route *routers.Route, r *http.Request) error {
	values, err := parseQuery(r)
	if err != nil {
		return err
	}
	var fields []openapi.FieldProblem
	for name := range values {
		if route.Operation.Parameters.GetByInAndName(openapi3.ParameterInQuery, name) == nil {
			fields = append(fields, openapi.FieldProblem{Name: clip(name), Rule: "is not a parameter of this operation"})
		}
	}
	return invalidFields(fields)
}

// readBody reads the whole body, with a limit on its size and on the time, and replaces it
// with the decoded text.
func (s *Server) readBody(w http.ResponseWriter, r *http.Request) error {
	mt, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if r.Method == http.MethodPatch && mt == "application/merge-patch+json" {
		r.Header.Set("Content-Type", "application/json")
	} else if mt != "application/json" {
		return errMediaType
	}
	c := http.NewResponseController(w)
	_ = c.SetReadDeadline(time.Now().Add(s.o.BodyTimeout)) // ResponseWriters in tests may lack deadlines.
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, MaxBodyBytes))
	_ = c.SetReadDeadline(time.Time{})
	if is[*http.MaxBytesError](err) {
		return errTooLarge
	}
	if err != nil {
		return invalid("body", "could not be read: %v", err)
	}
	if body, err = textfile.Decode(body); err != nil {
		return invalid("body", "is not valid JSON: %v", err)
	}
	if len(body) == 0 {
		return invalid("body", "is required")
	}
	if err := checkJSON(body); err != nil {
		return err
	}
	newBody(r, body)
	return nil
}

// newBody replaces the request's body, and returns a reader of it.
func newBody(r *http.Request, body []byte) io.Reader {
	r.Body, r.GetBody = io.NopCloser(bytes.NewReader(body)), nil // the validator sets GetBody, and takes the body from there
	r.ContentLength = int64(len(body))
	return bytes.NewReader(body)
}

// checkJSON refuses a body that is not exactly one JSON value; decoders ignore anything
// after the first one.
func checkJSON(body []byte) error {
	var raw json.RawMessage
	err := json.Unmarshal(body, &raw)
	if e, ok := errors.AsType[*json.SyntaxError](err); ok {
		return invalid("body", "is not valid JSON: %v at byte %d", e, e.Offset)
	}
	if err != nil {
		return invalid("body", "is not valid JSON: %v", err)
	}
	return nil
}

// clip shortens text from the request that an answer repeats.
func clip(s string) string { return words.Abridge(s, 200+len(words.Ellipsis)) }

func parseQuery(r *http.Request) (url.Values, error) {
	values, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, invalid("query", "%v", err)
	}
	return values, nil
}

func invalidFields(fields []openapi.FieldProblem) error {
	if len(fields) == 0 {
		return nil
	}
	return &invalidError{fields}
}
