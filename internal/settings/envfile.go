package settings

import (
	"strings"

	"github.com/gravenio/graven/internal/files/textfile"
)

// EnvironmentFile returns the variables in the text of a file for systemd's EnvironmentFile=, each as NAME=VALUE. Like systemd, it ignores lines that
// set none. A value may stand in quotes, and a line that ends with a backslash goes on in the next.
func EnvironmentFile(b []byte) (environ []string) {
	text := strings.NewReplacer("\\\r\n", "", "\\\n", "").Replace(string(textfile.Decode(b)))
	for line := range strings.Lines(text) {
		name, value, ok := strings.Cut(line, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if !ok || name == "" || strings.ContainsAny(name, "#; \t") || strings.Contains(line, "\x00") {
			continue
		}
		if n := len(value); n > 1 && (value[0] == '"' || value[0] == '\'') && value[n-1] == value[0] {
			value = value[1 : n-1]
		}
		environ = append(environ, name+"="+value)
	}
	return environ
}
