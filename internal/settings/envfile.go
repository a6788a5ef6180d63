package settings

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/gravenio/graven/internal/files/smallfile"
	"github.com/gravenio/graven/internal/files/textfile"
)

// EnvironmentFile returns the variables in the text of a file for systemd's EnvironmentFile=, each as NAME=VALUE. Like systemd, it ignores lines that
// set none. A value may stand in quotes, and a line that ends with a backslash goes on in the next.
func EnvironmentFile(b []byte) (environ []string, err error) {
	if b, err = textfile.Decode(b); err != nil {
		return nil, err
	}
	text := strings.ReplaceAll(string(b), "\\\n", "")
	for line := range strings.Lines(text) {
		name, value, ok := strings.Cut(line, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if !ok || name == "" || strings.ContainsAny(name, "#; \t") {
			continue
		}
		if n := len(value); n > 1 && (value[0] == '"' || value[0] == '\'') && value[n-1] == value[0] {
			value = value[1 : n-1]
		}
		environ = append(environ, name+"="+value)
	}
	return environ, nil
}

// yamlLine matches a setting in YAML, which a file of variables would ignore without a word.
var yamlLine = regexp.MustCompile(`(?m)^[a-z-]+:(\s|$)`)

// ReadEnvironmentFile is [EnvironmentFile] for the file at a path.
func ReadEnvironmentFile(path string) ([]string, error) {
	b, err := smallfile.Read(path, smallfile.MaxText)
	if err != nil {
		return nil, err
	}
	environ, err := EnvironmentFile(b)
	if err == nil && len(environ) == 0 && yamlLine.Match(b) {
		err = errors.New("it has no NAME=VALUE: give a file in YAML a name that does not end with .env")
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return environ, nil
}
