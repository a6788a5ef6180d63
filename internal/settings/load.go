package settings

import (
	"os"
	"strings"
)

// Load returns the settings of a program without flags: those of the variables, and those of the
// file that the variable for "config" names. A variable overrides the file.
func Load(environ []string) (map[string]Value, error) {
	env := Variables(environ)
	file, ok := env["config"]
	if !ok {
		return env, nil
	}
	if more := EnvironmentIn(file.Texts[0]); len(more) > 0 {
		return Variables(append(more, environ...)), nil
	}
	all, err := ReadFile(file.Texts[0], nil)
	if err != nil {
		return nil, err
	}
	for name, value := range all {
		if _, set := env[name]; !set {
			env[name] = value
		}
	}
	return env, nil
}

// EnvironmentIn returns the variables of a config file that is in the format of systemd's
// EnvironmentFile=, and nil for any other file.
func EnvironmentIn(file string) []string {
	if !strings.HasSuffix(file, ".env") {
		return nil
	}
	b, err := os.ReadFile(file)
	if _, notYAML := Parse(b, file, nil); err != nil || notYAML == nil {
		return nil
	}
	return EnvironmentFile(b)
}
