package apiclient

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/gravenio/graven/openapi"
)

type optionalKey struct{}

// Optional says which members of the request's body may be left out, for calls with the returned context. A server of
// the previous release refuses members that it does not know; it gets the request again without them.
// A dot separates an object's name from that of its member.
func Optional(ctx context.Context, members ...string) context.Context {
	before, _ := ctx.Value(optionalKey{}).([]string)
	return context.WithValue(ctx, optionalKey{}, slices.Concat(before, members))
}

// unknownRule is what a server says of a member that it does not know.
const unknownRule = "is not a known field"

// withoutUnknown returns the request without the optional members that a server has refused because it does not know them, or nil if
// it has refused it for another reason.
func withoutUnknown(r *http.Request, answer *http.Response) *http.Request {
	optional, _ := r.Context().Value(optionalKey{}).([]string)
	b, ok := answer.Body.(*buffered)
	if answer.StatusCode != http.StatusBadRequest || len(optional) == 0 || !ok || r.GetBody == nil {
		return nil
	}
	var p openapi.Problem
	if json.Unmarshal(b.all, &p) != nil || p.Type != openapi.ProblemInvalidRequest || len(p.Fields) == 0 {
		return nil
	}
	body, err := r.GetBody()
	if err != nil {
		return nil
	}
	defer body.Close()
	var members map[string]json.RawMessage
	if json.NewDecoder(body).Decode(&members) != nil {
		return nil
	}
	for _, f := range p.Fields {
		if !slices.Contains(optional, f.Name) || f.Rule != unknownRule || !remove(members, f.Name) {
			return nil
		}
	}
	rest, err := json.Marshal(members)
	if err != nil {
		return nil
	}
	out := r.Clone(r.Context())
	out.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(rest)), nil }
	out.Body, _ = out.GetBody()
	out.ContentLength = int64(len(rest))
	return out
}

// remove deletes a member, and reports whether the object had it.
func remove(members map[string]json.RawMessage, name string) bool {
	outer, inner, isNested := strings.Cut(name, ".")
	value, exists := members[outer]
	if !isNested {
		delete(members, name)
		return exists
	}
	var nested map[string]json.RawMessage
	if json.Unmarshal(value, &nested) != nil || !remove(nested, inner) {
		return false
	}
	members[outer], _ = json.Marshal(nested) // it has just been decoded
	return true
}
