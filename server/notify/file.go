package notify

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"fmt"
	"maps"
	"net/mail"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/gravenio/graven/internal/files/textfile"
	"github.com/gravenio/graven/internal/words"
)

// Parse reads the file of the destination with a name. Its errors repeat no value, which may be a secret.
func Parse(name string, content []byte) (*Destination, error) {
	content, err := textfile.Decode(content)
	if err != nil {
		return nil, err
	}
	var root yaml.Node
	if err := yaml.NewDecoder(bytes.NewReader(content)).Decode(&root); err != nil {
		return nil, notAKey(cmp.Or(regexp.MustCompile(`line \d+`).FindString(err.Error()), "line 1"))
	}
	if len(root.Content) == 0 || root.Content[0].Kind != yaml.MappingNode {
		return nil, notAKey("line 1")
	}

	d, seen := &Destination{Name: name}, map[string]bool{}
	var merged map[string]yaml.Node
	for pairs := root.Content[0].Content; len(pairs) >= 2; pairs = pairs[2:] {
		key, line := keyOf(pairs[0].Value), fmt.Sprint("line ", pairs[0].Line)
		if key == "<<" { // the library knows the order of YAML's merges, and refuses their cycles
			if (&yaml.Node{Kind: yaml.MappingNode, Content: pairs[:2]}).Decode(&merged) != nil {
				return nil, notAKey(line)
			}
		} else if err := d.set(key, pairs[1], line); err != nil {
			return nil, err
		}
		if seen[key] {
			return nil, fmt.Errorf("%s repeats %s: keep one of the lines", line, key)
		}
		seen[key] = true
	}
	for _, key := range slices.Sorted(maps.Keys(merged)) {
		if value := merged[key]; key == "<<" || !seen[keyOf(key)] { // the file's own keys win
			if err := d.set(keyOf(key), &value, fmt.Sprint("line ", value.Line)); err != nil {
				return nil, err
			}
		}
	}

	if err := d.Check(); err != nil {
		return nil, err
	}
	return d, nil
}

func keyOf(text string) string { return strings.ReplaceAll(strings.ToLower(text), "_", "-") }

func notAKey(line string) error {
	return fmt.Errorf("%s is not NAME: VALUE with kind, url, user, password, token, from, to, helo, severity, "+
		"delay, ca or no-tls", line)
}

// set reads the value of one key.
func (d *Destination) set(key string, value *yaml.Node, line string) (err error) {
	texts := map[string]any{
		"kind": &d.Kind, "url": &d.URL, "user": &d.User, "password": &d.Password, "token": &d.Token,
		"from": &d.From, "helo": &d.Helo, "severity": &d.Severity, "ca": &d.CA,
	}
	value = cmp.Or(value.Alias, value)
	var want string
	switch {
	case texts[key] != nil:
		want, err = "one text, in quotes if it has special characters", value.Decode(texts[key])
	case key == "no-tls":
		want, err = "true or false", value.Decode(&d.NoTLS)
	case key == "to" && value.Kind == yaml.ScalarNode && value.Tag != "!!null":
		d.To = []string{value.Value}
	case key == "to":
		want, err = "addresses, with commas or as a list", value.Decode(&d.To)
	case key == "delay":
		var text string
		if want, err = "a number with a unit, such as 30s, 10m or 1d", value.Decode(&text); text != "" {
			d.Delay, err = words.ParseDuration(strings.ToLower(text))
		}
	default:
		return notAKey(line)
	}
	if err != nil {
		return fmt.Errorf("%s: %s must be %s", line, key, want)
	}
	return nil
}

// splitAddresses returns one text for each mailbox. What is no address stays as it is, for Check to refuse.
func splitAddresses(texts []string) (each []string) {
	seen := map[string]bool{}
	for _, text := range texts {
		all, err := mail.ParseAddressList(text)
		if err != nil {
			parts := strings.FieldsFunc(text, func(r rune) bool { return r == ';' || r == ',' })
			if !strings.Contains(text, "<") {
				parts = strings.Fields(strings.Join(parts, " "))
			}
			all, _ = mail.ParseAddressList(strings.Join(parts, ","))
		}
		if len(all) == 0 {
			each = append(each, text)
		}
		for _, a := range all {
			if !seen[a.Address] {
				each = append(each, addressText(a))
			}
			seen[a.Address] = true
		}
	}
	return each
}

func addressText(a *mail.Address) string {
	if a.Name == "" {
		return strings.Trim(a.String(), "<>")
	}
	return a.String()
}

// Encode returns the file's content. etcd has the hash of that in a `graven cluster`, so a random line keeps a reader
// of etcd from testing guesses of the password.
func (d Destination) Encode() []byte {
	b, err := yaml.Marshal(d)
	if err != nil {
		panic(err) // it has only plain types
	}
	return append(fmt.Appendf(nil, "# A destination of Graven's notifications. Salt: %s\n", rand.Text()), b...)
}
