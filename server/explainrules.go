package server

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"

	"github.com/gravenio/graven/internal/words"
)

// The validator's and the decoders' own texts are for those who write contracts, so no answer repeats them.

// otherRule stands for a rule that has no words here. TestEveryFieldIsExplained finds such rules.
const otherRule = "is not valid: /docs describes this operation"

// patternRules has the patterns of what users type, in words; read-only.
var patternRules = map[string]string{
	`^[a-z0-9][a-z0-9._-]{0,62}$`:         "have 1 to 63 lower-case letters, digits or ._- and begin with a letter or digit",
	`^[A-Za-z0-9][A-Za-z0-9._:+-]{0,62}$`: "have 1 to 63 letters, digits or ._:+- and begin with a letter or digit",
	`^[A-Za-z0-9._-]{0,63}$`:              "have up to 63 letters, digits or ._-",

	`^[A-Za-z0-9][A-Za-z0-9._/-]{0,62}=[A-Za-z0-9._-]{0,63}$`:        "be KEY=VALUE, each of up to 63 letters, digits or ._-",
	`^([A-Za-z0-9._:-]{1,128}|"[A-Za-z0-9._:-]{1,128}")$`:            "have 1 to 128 letters, digits or ._:-",
	`^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$`: "be a UUID",
}

// ruleOf describes the rule that was broken.
func ruleOf(e *openapi3.SchemaError) string {
	s := e.Schema
	switch e.SchemaField {
	case "required":
		return "is required"
	case "pattern":
		text, _ := e.Value.(string)
		return patternRule(s.Pattern, text)
	case "enum":
		return "must be one of " + strings.Trim(fmt.Sprint(s.Enum), "[]")
	case "uniqueItems":
		return "must not have a value twice"
	case "type", "format", "nullable", "anyOf":
		if errors.Is(e.Origin, strconv.ErrRange) || e.SchemaField == "format" && s.Type.Is(openapi3.TypeInteger) {
			return "is too large a number"
		}
		return fmt.Sprintf("must be %s, not %s", typeText(s), valueText(e.Value))
	}
	return boundRule(e.SchemaField, s)
}

func boundRule(keyword string, s *openapi3.Schema) string {
	switch keyword {
	case "minimum":
		return "must be at least " + plain(deref(s.Min))
	case "exclusiveMinimum":
		return "must be more than " + plain(deref(s.Min))
	case "maximum":
		return "must be at most " + plain(deref(s.Max))
	case "multipleOf":
		return "must be a multiple of " + plain(deref(s.MultipleOf))
	case "minLength":
		return "must have at least " + words.Count(s.MinLength, "character")
	case "maxLength":
		return "must have at most " + words.Count(deref(s.MaxLength), "character")
	case "minItems":
		return "must have at least " + words.Count(s.MinItems, "item")
	case "maxItems":
		return "must have at most " + words.Count(deref(s.MaxItems), "item")
	case "minProperties":
		return "must have at least " + words.Count(s.MinProps, "member")
	case "maxProperties":
		return "must have at most " + words.Count(deref(s.MaxProps), "member")
	}
	return otherRule
}

func patternRule(pattern, text string) string {
	lower := strings.ToLower(text)
	if ok, _ := regexp.MatchString(pattern, lower); ok && lower != text {
		return fmt.Sprintf("must be in lower case: %q, not %q", clip(lower), clip(text))
	}
	if rule := patternRules[pattern]; rule != "" {
		return fmt.Sprintf("must %s, not %s", rule, valueText(text))
	}
	return "must match " + pattern
}

// parsingRule describes why a parameter or a body could not be read.
func parsingRule(e *openapi3filter.RequestError) string {
	parse, unparsed := errors.AsType[*openapi3filter.ParseError](e.Err)
	switch {
	case errors.Is(e.Err, openapi3filter.ErrInvalidRequired):
		return "is required"
	case errors.Is(e.Err, openapi3filter.ErrInvalidEmptyValue):
		return "must not be empty"
	case errors.Is(e.Err, strconv.ErrRange):
		return "is too large a number"
	case unparsed && e.Parameter != nil && parse.Value != nil:
		return fmt.Sprintf("must be %s, not %s", parameterText(e.Parameter), valueText(parse.Value))
	case e.Parameter != nil:
		return "must be " + parameterText(e.Parameter)
	}
	return otherRule
}

func typeText(s *openapi3.Schema) string {
	switch {
	case len(s.AllOf) > 0:
		return typeText(s.AllOf[0].Value)
	case len(s.AnyOf) > 0:
		return typeText(s.AnyOf[0].Value)
	case s.Format == "date-time":
		return "a time such as 2026-01-31T12:00:00Z"
	case s.Format == "byte":
		return "a string in base64"
	case s.Type.Is(openapi3.TypeInteger):
		return "a whole number"
	case s.Type.Is(openapi3.TypeNumber):
		return "a number"
	case s.Type.Is(openapi3.TypeBoolean):
		return "true or false"
	case s.Type.Is(openapi3.TypeString):
		return "a string"
	case s.Type.Is(openapi3.TypeArray):
		return "a list"
	case len(s.Required) > 0:
		return "an object with " + words.List(s.Required)
	}
	return "an object"
}

func valueText(value any) string {
	switch v := value.(type) {
	case nil:
		return "null"
	case string:
		return fmt.Sprintf("%.70q", v)
	case []any:
		return "a list"
	case map[string]any:
		return "an object"
	}
	return clip(string(encoded(value)))
}

// plain writes a number such as 1048576 in full, and not as 1.048576e+06.
func plain(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }

// parameterText is typeText for a parameter, which has content in place of a schema if its value is JSON.
func parameterText(p *openapi3.Parameter) string {
	if p.Schema == nil {
		return "an object in JSON"
	}
	return typeText(p.Schema.Value)
}
