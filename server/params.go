package server

import (
	"encoding/base64"
	"strings"

	"github.com/gravenio/graven/internal/labels"
	"github.com/gravenio/graven/openapi"
)

const defaultLimit = 100

// checkLabels checks the keys. OpenAPI 3.0 has no way to express their pattern, so the contract
// describes it in words.
func checkLabels(field string, m map[string]string) error {
	var fields []openapi.FieldProblem
	for k := range m {
		if !labels.IsKey(k) {
			fields = append(fields, openapi.FieldProblem{
				Name: field + "." + clip(k), Rule: "the label's key must match " + labels.KeyPattern,
			})
		}
	}
	return invalidFields(fields)
}

// selectors converts k=v filters to a map. Their format has been validated.
func selectors(in []openapi.LabelSelector) (map[string]string, error) {
	if len(in) == 0 {
		return nil, nil
	}
	out := make(map[string]string, len(in))
	for _, kv := range in {
		k, v, _ := strings.Cut(kv, "=")
		if have, ok := out[k]; ok && have != v {
			return nil, invalid("label", "%s must have one value, not both %q and %q", k, have, v)
		}
		out[k] = v
	}
	return out, nil
}

// pageStart decodes a request's page: the key after which it begins, "" for the first page,
// and its length.
func pageStart(limit *int32, after *string) (last string, n int, err error) {
	n = defaultLimit
	if limit != nil {
		n = int(*limit)
	}
	if after == nil {
		return "", n, nil
	}
	key, err := base64.RawURLEncoding.DecodeString(*after)
	if err != nil {
		return "", 0, invalid("continue", "must be the value of continue in the previous page")
	}
	return string(key), n, nil
}

// cut shortens a list to n items, and returns the value of continue if there are more.
func cut[T any](rest []T, n int, key func(*T) string) ([]T, string) {
	if len(rest) <= n {
		return rest, ""
	}
	return rest[:n], base64.RawURLEncoding.EncodeToString([]byte(key(&rest[n-1])))
}
