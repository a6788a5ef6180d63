package server_test

import (
	"cmp"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/gravenio/graven/server"
)

const someUUID = "00000000-0000-4000-8000-000000000001"

var (
	ownWords     = regexp.MustCompile(`^(must|is|and \d+ more)\b`)
	foreignWords = regexp.MustCompile(`(?i)allOf|anyOf|oneOf|schema|nullable|value must|unmarshal|strconv|int(32|64)|is not valid:`)
)

// wrongValues returns a value for each rule of a schema that breaks this rule.
func wrongValues(s *openapi3.Schema) []any {
	all := []any{nil}
	if s.Nullable {
		all = nil
	}
	when := func(has bool, value func() any) {
		if has {
			all = append(all, value())
		}
	}
	when(s.Type.Is("string"), func() any { return 7 })
	when(!s.Type.Is("string"), func() any { return "10 GiB" })
	when(s.Type.Is("integer"), func() any { return 1.5 })
	when(s.Type.Is("integer"), func() any { return json.Number("1e999") })
	when(s.Pattern != "" || s.Format == "date-time" || s.Format == "byte", func() any { return "My Disk!" })
	when(s.Min != nil, func() any { return *s.Min - 1 })
	when(s.Max != nil, func() any { return *s.Max * 2 })
	when(s.MinLength > 0, func() any { return "" })
	when(s.MaxLength != nil, func() any { return strings.Repeat("a", int(*s.MaxLength)+1) })
	when(s.MinItems > 0, func() any { return []any{} })
	when(s.MaxItems != nil && *s.MaxItems < 8, func() any { return slices.Repeat([]any{"a"}, int(*s.MaxItems)+1) })
	return all
}

// eachWrongBody calls try with bodies that have one wrong value, and with that value's path.
func eachWrongBody(s *openapi3.Schema, path []string, wrap func(any) any, try func(field string, body any)) {
	for len(s.AllOf)+len(s.AnyOf) > 0 {
		s = slices.Concat(s.AllOf, s.AnyOf)[0].Value
	}
	for _, value := range wrongValues(s) {
		try(cmp.Or(strings.Join(path, "."), "body"), wrap(value))
	}
	for name, member := range s.Properties {
		eachWrongBody(member.Value, append(slices.Clone(path), name), func(v any) any { return wrap(map[string]any{name: v}) }, try)
	}
	if s.Items != nil {
		eachWrongBody(s.Items.Value, append(slices.Clone(path), "0"), func(v any) any { return wrap([]any{v}) }, try)
	}
}

func wantExplained(t *testing.T, what, field string, a answer) {
	t.Helper()
	if a.status != http.StatusBadRequest {
		t.Errorf("%s: %d %.200s", what, a.status, a.body)
		return
	}
	named := false
	for _, f := range a.problem(t).Fields {
		if named = named || f.Name == field; !ownWords.MatchString(f.Rule) || foreignWords.MatchString(f.Rule) {
			t.Errorf("%s: %s: %s", what, f.Name, f.Rule)
		}
	}
	if !named {
		t.Errorf("%s: the answer does not name %s: %.300s", what, field, a.body)
	}
}

func TestEveryFieldIsExplained(t *testing.T) {
	t.Parallel()
	c := bare(t, server.Options{Logger: slog.New(slog.DiscardHandler)})
	variable, tried := regexp.MustCompile(`\{[a-z_]+\}`), 0
	for route, item := range contractDocument(t).Paths.Map() {
		path := variable.ReplaceAllString(route, someUUID)
		for method, op := range item.Operations() {
			body := ""
			if op.RequestBody != nil && op.RequestBody.Value.Content["application/json"] != nil {
				body = "{}"
				schema := op.RequestBody.Value.Content["application/json"].Schema.Value
				eachWrongBody(schema, nil, func(v any) any { return v }, func(field string, wrong any) {
					text, _ := json.Marshal(wrong)
					tried++
					wantExplained(t, op.OperationID+" "+string(text[:min(len(text), 100)]), field, c.do(method, path, string(text)))
				})
			}
			for _, p := range slices.Concat(item.Parameters, op.Parameters) {
				texts := []string{"{", "7", `{"copies":9}`, `{"typo":1}`} // for a parameter in JSON
				if p.Value.Schema != nil {
					texts = wrongTexts(p.Value.Schema.Value)
				}
				for _, text := range texts {
					name, to, headers := p.Value.Name, path, []string{}
					switch p.Value.In {
					case "query":
						to += "?" + name + "=" + url.QueryEscape(text)
					case "header":
						headers = []string{name, text}
					default:
						to = variable.ReplaceAllString(strings.Replace(route, "{"+name+"}", url.PathEscape(text), 1), someUUID)
					}
					tried++
					wantExplained(t, op.OperationID+" "+name+"="+text, name, c.do(method, to, body, headers...))
				}
			}
		}
	}
	if tried < 1000 {
		t.Errorf("only %d requests were tried", tried)
	}
}

// wrongTexts is wrongValues for a parameter, which has no types of JSON.
func wrongTexts(s *openapi3.Schema) (all []string) {
	if s.Items != nil {
		s = s.Items.Value
	}
	if len(s.AllOf) > 0 {
		s = s.AllOf[0].Value
	}
	if len(s.Enum) > 0 {
		all = append(all, "other")
	}
	for _, value := range wrongValues(s) {
		if text, ok := value.(string); ok && text != "" && len(s.AnyOf) == 0 {
			all = append(all, text)
		} else if n, ok := value.(float64); ok {
			all = append(all, strconv.FormatFloat(n, 'f', -1, 64))
		}
	}
	return all
}

func TestWrongNameInAJob(t *testing.T) {
	t.Parallel()
	p := bare(t, server.Options{}).do(http.MethodPost, "/v1/jobs", `{"kind": "check", "volume": "My Disk"}`).problem(t)
	const want = `must have 1 to 63 lower-case letters, digits or ._- and begin with a letter or digit, not "My Disk"`
	if len(p.Fields) != 1 || p.Fields[0].Name != "volume" || p.Fields[0].Rule != want {
		t.Errorf("%+v", p.Fields)
	}
}
