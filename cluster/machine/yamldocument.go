package machine

import (
	"encoding/json"
	"errors"
	"io"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// document is a settings file in YAML.
type document struct {
	text   string
	root   yaml.Node
	top    *yaml.Node        // a map, or a node without content
	values map[string]string // in JSON, by key; with those of merge keys
}

func parseDocument(text string) (*document, error) {
	d := &document{text: text, top: &yaml.Node{}, values: map[string]string{}}
	in := yaml.NewDecoder(strings.NewReader(text))
	if err := in.Decode(&d.root); errors.Is(err, io.EOF) {
		return d, nil
	} else if err != nil {
		return nil, err
	}
	if err := in.Decode(new(yaml.Node)); !errors.Is(err, io.EOF) {
		return nil, errors.New("text follows the first YAML document")
	}
	d.top = d.root.Content[0]
	if err := d.top.Decode(new(any)); err != nil { // such as an alias that contains itself
		return nil, err
	}
	var nodes map[string]yaml.Node
	if err := d.top.Decode(&nodes); err != nil {
		return nil, err
	}
	for key, node := range nodes {
		d.values[key] = jsonOf(&node)
	}
	return d, nil
}

func (d *document) isFlow() bool { return d.top.Style&yaml.FlowStyle != 0 }

// indexOf returns the index of a key in the content of the top node, or -1.
func (d *document) indexOf(key string) int {
	for i := 0; i < len(d.top.Content); i += 2 {
		if d.top.Content[i].Value == key {
			return i
		}
	}
	return -1
}

// offset returns the byte at which a node begins.
func (d *document) offset(n *yaml.Node) (at int) {
	for range n.Line - 1 {
		at += strings.IndexByte(d.text[at:], '\n') + 1
	}
	for range n.Column - 1 {
		_, size := utf8.DecodeRuneInString(d.text[at:])
		at += size
	}
	return at
}

// lineBefore returns what precedes a byte in its line.
func (d *document) lineBefore(at int) string {
	return d.text[strings.LastIndexByte(d.text[:at], '\n')+1 : at]
}

// jsonOf returns a value in JSON. A scalar keeps its spelling: 010 is not 8.
func jsonOf(n *yaml.Node) string {
	var items []string
	for i, item := range n.Content {
		if n.Kind == yaml.SequenceNode {
			items = append(items, jsonOf(item))
		} else if i%2 == 1 {
			items = append(items, quoted(n.Content[i-1].Value)+": "+jsonOf(item))
		}
	}
	switch {
	case n.Kind == yaml.AliasNode:
		return jsonOf(n.Alias)
	case n.Kind == yaml.SequenceNode:
		return "[" + strings.Join(items, ", ") + "]"
	case n.Kind == yaml.MappingNode:
		return "{" + strings.Join(items, ", ") + "}"
	case n.Tag == "!!null":
		return "null"
	case n.Tag != "!!str" && json.Valid([]byte(n.Value)):
		return n.Value
	}
	return quoted(strings.TrimSpace(n.Value))
}

// listOf returns texts as a list, as jsonOf writes it.
func listOf(texts []string) string {
	var items []string
	for _, text := range texts {
		items = append(items, quoted(text))
	}
	return "[" + strings.Join(items, ", ") + "]"
}

// expandAliases replaces each alias by the value that it refers to.
func expandAliases(n *yaml.Node) {
	if to := n.Alias; to != nil {
		n.Kind, n.Style, n.Tag, n.Value, n.Content, n.Alias = to.Kind, to.Style, to.Tag, to.Value, to.Content, nil
	}
	n.Anchor = ""
	for _, item := range n.Content {
		expandAliases(item)
	}
}
