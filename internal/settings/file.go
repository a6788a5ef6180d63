package settings

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/gravenio/graven/internal/files/smallfile"
	"github.com/gravenio/graven/internal/files/textfile"
)

// ReadFile returns the settings in a YAML file by their names. It refuses keys that are not among the known ones, because
// a misspelt one would have no effect; if known is nil, it takes every key.
func ReadFile(path string, known []string) (map[string]Value, error) {
	b, err := smallfile.Read(path, smallfile.MaxText)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("config file %s does not exist", path)
	}
	if err != nil {
		return nil, fmt.Errorf("config file: %w", err)
	}
	settings, err := Parse(b, path, known)
	if err != nil {
		return nil, fmt.Errorf("config file %s: %w", path, err)
	}
	return settings, nil
}

// Parse is ReadFile for the content of a file.
func Parse(b []byte, path string, known []string) (map[string]Value, error) {
	b, err := textfile.Decode(b)
	if err := cmp.Or(err, textfile.CheckUTF8(b)); err != nil {
		return nil, err
	}
	settings := map[string]Value{}
	in := yaml.NewDecoder(bytes.NewReader(b))
	var doc, second yaml.Node
	switch err := in.Decode(&doc); {
	case errors.Is(err, io.EOF):
		return settings, nil
	case err != nil:
		return nil, syntaxError(err)
	}
	if err := in.Decode(&second); !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("line %d: a second YAML document begins: put all settings into one", second.Line)
	}
	top := resolved(doc.Content[0])
	if top.Kind == yaml.ScalarNode && top.Tag == "!!null" {
		return settings, nil
	}
	if top.Kind != yaml.MappingNode {
		return nil, fmt.Errorf("line %d: %.100q: must be NAME: VALUE, with a space after the colon", top.Line, top.Value)
	}
	// Decoding into a map resolves merge keys and refuses duplicates; the values
	// stay as they were written.
	var values map[string]yaml.Node
	if err := top.Decode(&values); err != nil {
		return nil, err
	}
	for key, value := range values {
		name := NameOf(key)
		node := resolved(&value)
		if known != nil && !slices.Contains(known, name) {
			return nil, unknownKey(key, node, Nearest(name, known))
		}
		if _, twice := settings[name]; twice {
			return nil, fmt.Errorf("line %d: %s is set twice", node.Line, name)
		}
		texts, err := textsOf(node, name == labels)
		if err != nil {
			return nil, fmt.Errorf("line %d: %s: %w", node.Line, key, err)
		}
		if texts != nil {
			settings[name] = Value{Texts: texts, Where: fmt.Sprintf("%s, line %d", path, node.Line)}
		}
	}
	return settings, nil
}

// NameOf returns the setting that a key of a file means.
func NameOf(key string) string {
	return strings.ReplaceAll(strings.ToLower(strings.TrimLeft(key, "-")), "_", "-")
}

// labels is the setting whose value may be a map.
const labels = "label"

// syntaxError adds what the YAML package leaves out: the number of the first line, and which
// characters it means.
func syntaxError(err error) error {
	text := strings.TrimPrefix(err.Error(), "yaml: ")
	if !strings.HasPrefix(text, "line ") {
		text = "line 1: " + text
	}
	if strings.HasSuffix(text, "cannot start any token") {
		text += "; indent with spaces, not with tabs, and quote a value that begins with @, % or `"
	}
	return errors.New(text)
}

func unknownKey(key string, value *yaml.Node, near string) error {
	text := "settings are the flags of server, agent, dev and volume serve, api, output and via"
	switch {
	case near != "":
		text = "did you mean " + near + "?"
	case value.Kind == yaml.MappingNode:
		text = "settings are not nested: write them at the top level"
	}
	return fmt.Errorf("line %d: %q is not a setting; %s", value.Line, key, text)
}

func resolved(n *yaml.Node) *yaml.Node {
	for n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	return n
}

// errNests is the error for a nested value.
var errNests = errors.New("must be one value, or a list of values")

// textsOf returns a value as it was written: 010 is not 8. An empty value returns nil. Only
// labels may be a map, or a list of maps.
func textsOf(n *yaml.Node, isMap bool) ([]string, error) {
	switch {
	case n.Kind == yaml.ScalarNode && n.Tag == "!!null":
		return nil, nil
	case n.Kind == yaml.ScalarNode:
		return []string{strings.TrimSpace(n.Value)}, nil
	case n.Kind == yaml.MappingNode && !isMap:
		return nil, errNests
	}
	texts := []string{}
	for i := 0; i < len(n.Content); i++ {
		item := resolved(n.Content[i])
		if n.Kind == yaml.MappingNode {
			i++
			value := resolved(n.Content[i])
			if item.Kind != yaml.ScalarNode || value.Kind != yaml.ScalarNode {
				return nil, errNests
			}
			if value.Tag == "!!null" {
				value = &yaml.Node{}
			}
			texts = append(texts, item.Value+"="+strings.TrimSpace(value.Value))
			continue
		}
		if item.Kind == yaml.SequenceNode {
			return nil, errNests
		}
		more, err := textsOf(item, isMap)
		if err != nil {
			return nil, err
		}
		texts = append(texts, more...)
	}
	return texts, nil
}
