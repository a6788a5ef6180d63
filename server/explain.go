package server

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/gravenio/graven/openapi"
)

// explain converts the validator's errors to a list of fields and the rules that they break.
func explain(err error) error {
	if err == nil {
		return nil
	}
	fields := fieldsIn(err, "")
	slices.SortFunc(fields, func(a, b openapi.FieldProblem) int {
		return strings.Compare(a.Name+a.Rule, b.Name+b.Rule)
	})
	const most = 20
	if len(fields) > most {
		fields = append(fields[:most], openapi.FieldProblem{Name: "body", Rule: fmt.Sprintf("and %d more", len(fields)-most)})
	}
	return &invalidError{slices.Compact(fields)}
}

// fieldsIn collects the fields from the validator's tree of errors. outer is the parameter
// that the errors are about, or "" for the body.
func fieldsIn(err error, outer string) []openapi.FieldProblem {
	switch e := err.(type) { //nolint:errorlint // The tree is walked by hand, one level at a time.
	case openapi3.MultiError:
		var fields []openapi.FieldProblem
		for _, inner := range e {
			fields = append(fields, fieldsIn(inner, outer)...)
		}
		return fields
	case *openapi3filter.RequestError:
		name := "body"
		if e.Parameter != nil {
			name, outer = e.Parameter.Name, e.Parameter.Name
		}
		if is[*openapi3.SchemaError](e.Err) {
			return fieldsIn(e.Err, outer)
		}
		return []openapi.FieldProblem{{Name: name, Rule: parsingRule(e)}}
	case *openapi3.SchemaError:
		if inner, ok := errors.AsType[openapi3.MultiError](e.Origin); ok && e.SchemaField == "allOf" {
			return fieldsIn(inner, outer)
		}
		return []openapi.FieldProblem{schemaProblem(e, outer)}
	}
	if outer == "" {
		outer = "body"
	}
	return []openapi.FieldProblem{{Name: outer, Rule: otherRule}}
}

// schemaProblem names the field by its path in the body, or by the parameter's name.
func schemaProblem(e *openapi3.SchemaError, outer string) openapi.FieldProblem {
	path, rule := e.JSONPointer(), ruleOf(e)
	if unknown, ok := unknownMember(e); ok {
		path, rule = append(path, unknown), "is not a known field"
	}
	name := outer
	switch {
	case name == "spec" && len(path) > 0: // the one parameter with members
		rule += " (its member " + clip(strings.Join(path, ".")) + ")"
	case name != "":
	case len(path) == 0:
		name = "body"
	default:
		if name = clip(strings.Join(path, ".")); name == "" {
			name = `""` // JSON allows an empty name
		}
	}
	return openapi.FieldProblem{Name: name, Rule: rule}
}

// explainDecoding describes what the validator has let pass, and a generated decoder has refused. Each generated
// package has its own types of errors, so only their texts tell the parameter.
func explainDecoding(r *http.Request, err error) error {
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		if number, ok := strings.CutPrefix(e.Value, "number "); ok && strings.ContainsAny(number, ".eE") {
			return invalid(e.Field, "must be an integer in range, without a point or an exponent, not %s", clip(number))
		}
		return invalid(e.Field, "is out of range, or has another type: %s", clip(e.Value))
	}
	if e, ok := errors.AsType[*time.ParseError](err); ok && r.Method != http.MethodGet {
		return invalid("body", "must have times such as 2026-01-31T12:00:00Z, not %s", valueText(e.Value))
	}
	if is[base64.CorruptInputError](err) {
		return invalid("body", "must have keys and other bytes in base64, with padding")
	}
	for _, ref := range deref(infoOf(r).operation).Parameters {
		p, text := ref.Value, err.Error()
		if !strings.Contains(text, " "+p.Name+":") && !strings.Contains(text, " "+p.Name+",") {
			continue
		}
		if len(r.URL.Query()[p.Name]) > 1 || len(r.Header.Values(p.Name)) > 1 {
			return invalid(p.Name, "must be given only once")
		}
		return invalid(p.Name, "must be %s", parameterText(p))
	}
	return invalid("body", "%s", otherRule)
}
