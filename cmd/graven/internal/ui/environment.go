package ui

import (
	"os"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/files/textfile"
	"github.com/gravenio/graven/internal/settings"
)

// CleanVariables removes line ends and quotes from the variables that libraries read themselves.
func CleanVariables() {
	for _, name := range []string{"SSL_CERT_FILE", "SSL_CERT_DIR", "HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY", "http_proxy", "https_proxy", "no_proxy"} {
		if text := os.Getenv(name); text != textfile.Word(text) {
			_ = os.Setenv(name, textfile.Word(text)) // it was a valid variable before
		}
	}
}

// exportVariables sets the variables that this process lacks, such as S3 keys. If a name occurs
// twice, the later value counts.
func exportVariables(environ []string) {
	for _, v := range slices.Backward(environ) {
		if name, text, _ := strings.Cut(v, "="); os.Getenv(name) == "" {
			_ = os.Setenv(name, text) // systemd ignores invalid ones, too
		}
	}
}

// WithoutSettings removes the variables that set flags.
func WithoutSettings(env []string) []string {
	var out []string
	for _, v := range env {
		if !strings.HasPrefix(v, settings.Prefix+"_") {
			out = append(out, v)
		}
	}
	return out
}
