package machine

import (
	"errors"
	"fmt"
	"iter"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// An encoder of YAML drops blank lines, moves comments and turns JSON into YAML. So an edit changes
// only the text of one entry. The parser says where that begins, and judges each candidate: it must
// have the new value, and all other values as they were.

// yamlEdit is the change of one value in a document.
type yamlEdit struct {
	*document
	key     string     // as the document spells it
	value   *yaml.Node // the new one
	written string     // the value in YAML's block context
}

// withValue returns a YAML text in which a setting has its value. nameOf returns the setting that a key means.
func withValue(text string, s setting, nameOf func(key string) string) (string, error) {
	d, err := parseDocument(text)
	if err != nil {
		return "", err
	}
	entry, err := parseDocument(s.name + ": " + s.value)
	if err != nil {
		return "", err
	}
	e := yamlEdit{document: d, key: s.name, value: entry.top.Content[1], written: s.value}
	switch keys := slices.DeleteFunc(slices.Sorted(maps.Keys(d.values)), func(key string) bool { return nameOf(key) != s.name }); {
	case len(keys) > 1:
		return "", fmt.Errorf("it is set twice, as %s and as %s", keys[0], keys[1])
	case len(keys) == 1:
		e.key = keys[0]
	case s.value == "":
		return text, nil
	}
	want := maps.Clone(d.values)
	want[e.key] = jsonOf(e.value)
	if old := d.values[e.key]; old == want[e.key] || e.value.Value != "" && old == listOf(strings.Split(e.value.Value, ",")) {
		return text, nil
	}
	for candidate := range e.candidates() {
		if got, err := parseDocument(candidate); err == nil && maps.Equal(got.values, want) {
			return candidate, nil
		}
	}
	return "", errors.New("that would change other settings; write the file as lines of NAME: VALUE")
}

// candidates returns texts that may have the new value, those with the smallest change first.
func (e *yamlEdit) candidates() iter.Seq[string] {
	edits := e.insertions
	if e.indexOf(e.key) >= 0 {
		edits = e.replacements
	}
	return func(yield func(string) bool) {
		for text := range edits {
			if !yield(text) {
				return
			}
		}
		yield(e.encoded())
	}
}

// entry returns the new entry. Within braces it is JSON, which YAML includes.
func (e *yamlEdit) entry() string {
	if e.isFlow() {
		return quoted(e.key) + ": " + jsonOf(e.value)
	}
	return strings.TrimSpace(e.key + ": " + e.written)
}

// replacements tries each end of the old entry, since the parser does not tell it. Comments within the entry move above it.
func (e *yamlEdit) replacements(yield func(string) bool) {
	i := e.indexOf(e.key)
	begin, limit := e.offset(e.top.Content[i]), len(e.text)
	if i+2 < len(e.top.Content) {
		limit = e.offset(e.top.Content[i+2])
	}
	line, entry := e.lineBefore(begin), e.entry()
	for end := begin + 1; end <= limit; end++ {
		if !yield(e.text[:begin-len(line)] + commentsIn(e.text[begin:end]) + line + entry + e.text[end:]) {
			return
		}
	}
}

// quotedOrComment matches a quoted text, or a comment as its group; read-only.
var quotedOrComment = regexp.MustCompile(`"(?:[^"\\\n]|\\.)*"|'[^'\n]*'|\s(#.*)`)

func commentsIn(text string) (lines string) {
	for _, match := range quotedOrComment.FindAllStringSubmatch(text, -1) {
		lines += withLineEnd(match[1])
	}
	return lines
}

// insertions tries the line below the setting's comment in the package's file, and then all lines from the last.
func (e *yamlEdit) insertions(yield func(string) bool) {
	if e.isFlow() {
		yield(e.withFirstEntry())
		return
	}
	text, line := withLineEnd(e.text), e.entry()+"\n"
	if len(e.top.Content) > 0 {
		line = strings.Repeat(" ", e.top.Content[0].Column-1) + line
	}
	if at := regexp.MustCompile(`(?m)^# ` + regexp.QuoteMeta(e.key) + `:.*\n`).FindStringIndex(text); at != nil && !yield(text[:at[1]]+line+text[at[1]:]) {
		return
	}
	for at := len(text); yield(text[:at]+line+text[at:]) && at > 0; {
		at = strings.LastIndexByte(text[:at-1], '\n') + 1
	}
}

// withFirstEntry inserts the entry behind the opening brace.
func (e *yamlEdit) withFirstEntry() string {
	at, entry := e.offset(e.top), e.entry()
	at += strings.IndexByte(e.text[at:], '{') + 1
	if len(e.top.Content) > 0 {
		if indent := e.lineBefore(e.offset(e.top.Content[0])); strings.TrimSpace(indent) == "" {
			entry = "\n" + indent + entry + ","
		} else {
			entry += ", "
		}
	}
	return e.text[:at] + entry + e.text[at:]
}

// encoded writes the whole document anew, as is necessary if an alias refers to the old value. It changes the document's nodes.
func (e *yamlEdit) encoded() string {
	expandAliases(e.top)
	if i := e.indexOf(e.key); i >= 0 {
		e.value.LineComment = e.top.Content[i+1].LineComment
		e.top.Content[i+1] = e.value
	} else {
		e.top.Kind, e.top.Tag, e.top.Value = yaml.MappingNode, "", "" // it may have been null
		e.top.Content = append(e.top.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: e.key}, e.value)
	}
	b, _ := yaml.Marshal(&e.root) // an empty candidate is refused
	return string(b)
}
