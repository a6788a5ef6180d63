package openapi

import (
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
)

// answers calls use with every successful answer of the contract that is JSON or an event.
func answers(t *testing.T, use func(name string, answer *openapi3.MediaType)) {
	t.Helper()
	for path, item := range load(t).Paths.Map() {
		for method, op := range item.Operations() {
			for status, rsp := range op.Responses.Map() {
				for _, typ := range []string{"application/json", "text/event-stream"} {
					if a := rsp.Value.Content[typ]; a != nil {
						use(method+" "+path+" "+status, a)
					}
				}
			}
		}
	}
}

// A client that validates answers must not break when a later version has one more value.
func TestEnumsInAnswersAreOpen(t *testing.T) {
	t.Parallel()
	seen := map[*openapi3.Schema]bool{}
	answers(t, func(name string, answer *openapi3.MediaType) { closedEnums(t, name, answer.Schema.Value, seen) })
	for typ, s := range load(t).Components.Schemas {
		if typ == "Problem" {
			closedEnums(t, typ, s.Value, seen)
		}
	}
	if len(seen) < 50 {
		t.Errorf("looked at %d schemas only", len(seen))
	}
}

func closedEnums(t *testing.T, path string, s *openapi3.Schema, seen map[*openapi3.Schema]bool) {
	t.Helper()
	if s == nil || seen[s] {
		return
	}
	seen[s] = true
	if len(s.Enum) > 0 && s.Enum[0] != nil {
		t.Errorf("%s has an enum: write {x-go-type: T, anyOf: [{$ref: T}, {type: string}]}", path)
	}
	if len(s.AnyOf) == 2 && s.AnyOf[1].Value.Type.Is("string") && len(s.AnyOf[1].Value.Enum) == 0 {
		return // known values, and any other text
	}
	for _, list := range []openapi3.SchemaRefs{s.AllOf, s.AnyOf, s.OneOf} {
		for _, part := range list {
			closedEnums(t, path, part.Value, seen)
		}
	}
	for name, p := range s.Properties {
		closedEnums(t, path+"."+name, p.Value, seen)
	}
	if s.Items != nil {
		closedEnums(t, path+"[]", s.Items.Value, seen)
	}
}

// openapi-typescript and others make a member with a default a required one, so bodies
// say their defaults in the description.
func TestBodiesHaveNoDefaults(t *testing.T) {
	t.Parallel()
	for name, s := range load(t).Components.Schemas {
		if s.Value.Default != nil {
			t.Errorf("%s has a default", name)
		}
		for member, p := range s.Value.Properties {
			if p.Value.Default != nil {
				t.Errorf("%s.%s has a default", name, member)
			}
		}
	}
}

// TestDocumentIsValid checks the examples against their schemas.
func TestAnswersHaveExamples(t *testing.T) {
	t.Parallel()
	answers(t, func(name string, answer *openapi3.MediaType) {
		if len(answer.Examples) == 0 && answer.Example == nil {
			t.Errorf("%s has no example", name)
		}
	})
}

// Generated clients take a token only if the contract says that there is one.
func TestOperationsTakeTokens(t *testing.T) {
	t.Parallel()
	doc := load(t)
	if s := doc.Components.SecuritySchemes["token"]; s == nil || s.Value.Type != "http" || s.Value.Scheme != "bearer" {
		t.Fatal("the contract has no bearer token")
	}
	for path, item := range doc.Paths.Map() {
		for method, op := range item.Operations() {
			roles, _ := op.Extensions["x-roles"].([]any)
			public := len(roles) == 1 && roles[0] == "anybody"
			if public != (op.Security != nil && len(*op.Security) == 0) {
				t.Errorf("%s %s: x-roles is %v, so security must %sbe []", method, path, roles, strings.Repeat("not ", map[bool]int{false: 1}[public]))
			}
		}
	}
}

// A client that validates answers must not break when a later version has one more member, and a request that takes unknown
// ones would swallow a typing error.
func TestObjectsInAnswersAreOpen(t *testing.T) {
	t.Parallel()
	seen := map[*openapi3.Schema]bool{}
	closed := func(s *openapi3.Schema) bool {
		return s.AdditionalProperties.Has != nil && !*s.AdditionalProperties.Has
	}
	answers(t, func(name string, answer *openapi3.MediaType) {
		walk(name, answer.Schema.Value, seen, func(path string, s *openapi3.Schema) {
			if closed(s) {
				t.Errorf("%s forbids unknown members: give requests a schema of their own, such as ReportedReplica", path)
			}
		})
	})
	for path, item := range load(t).Paths.Map() {
		for method, op := range item.Operations() {
			if op.RequestBody == nil || op.RequestBody.Value.Content["application/json"] == nil { // an upload is no JSON
				continue
			}
			body := op.RequestBody.Value.Content["application/json"].Schema.Value
			walk(method+" "+path, body, seen, func(path string, s *openapi3.Schema) {
				// These parts appear in answers, and no user types them.
				byOwners := op.OperationID == "reportJob" || op.OperationID == "claimJob" ||
					op.OperationID == "reportProtection"
				passedOn := (byOwners && s != body) || s.Properties["sealed"] != nil
				if len(s.Properties) > 0 && !closed(s) && !passedOn {
					t.Errorf("%s lacks additionalProperties: false", path)
				}
			})
		}
	}
}

// In OpenAPI 3.0, nullable adds null to the type of its own schema only, not to those in allOf.
func TestNullIsValidWhereItIsSaid(t *testing.T) {
	t.Parallel()
	seen := map[*openapi3.Schema]bool{}
	answers(t, func(name string, answer *openapi3.MediaType) {
		walk(name, answer.Schema.Value, seen, func(path string, s *openapi3.Schema) {
			if s.Nullable && len(s.AllOf) > 0 {
				t.Errorf("%s refuses null: write anyOf: [{$ref: T}, {type: object, nullable: true, enum: [null]}]", path)
			}
		})
	})
}

// walk calls visit once with each schema that a value of the first one can have.
func walk(path string, s *openapi3.Schema, seen map[*openapi3.Schema]bool, visit func(path string, s *openapi3.Schema)) {
	if seen[s] {
		return
	}
	seen[s] = true
	visit(path, s)
	for _, list := range []openapi3.SchemaRefs{s.AllOf, s.AnyOf, s.OneOf} {
		for _, part := range list {
			walk(path, part.Value, seen, visit)
		}
	}
	for name, p := range s.Properties {
		walk(path+"."+name, p.Value, seen, visit)
	}
	if s.Items != nil {
		walk(path+"[]", s.Items.Value, seen, visit)
	}
}
