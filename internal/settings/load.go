package settings

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// Sources are the places from which commands and the library read settings. A variable overrides the file.
type Sources struct {
	Variables map[string]Value // with those of an environment file
	Environ   []string         // all variables of an environment file
	File      string           // in YAML, or ""
}

// Locate returns the sources. If file is "", the variable for "config" may name a file. A file whose name ends with
// .env has variables, and any other file is in YAML.
func Locate(environ []string, file string) (Sources, error) {
	env := Variables(environ)
	if g, ok := env["config"]; ok && file == "" {
		file = g.Texts[0]
	}
	if !strings.HasSuffix(file, ".env") {
		return Sources{Variables: env, File: file}, nil
	}
	more, err := ReadEnvironmentFile(file)
	return Sources{Variables: Variables(slices.Concat(more, environ)), Environ: more}, err
}

// token is a setting without a flag, because all users of a machine can read command lines.
const token = "token"

// DirectFirst is the variable that says whether requests to the API pass the environment's proxy by. The hooks of
// hypervisors set it, because they run commands with a gateway's variables, whose proxy is meant for S3.
const DirectFirst = Prefix + "_DIRECT_FIRST"

// ofKubernetes matches the variables that Kubernetes sets for a service whose name begins with
// graven.
var ofKubernetes = regexp.MustCompile(`^GRAVEN_([A-Z0-9_]+_)?(SERVICE_HOST|SERVICE_PORT(_[A-Z0-9_]+)?|PORT(_[0-9]+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)?)$`)

// DropUnknown removes the variables that set nothing, and returns warnings about them. Shells may
// have variables for other purposes, so it warns only about probable misspellings, unless all is set.
func (s Sources) DropUnknown(known []string, all bool) (warnings []string) {
	for _, name := range slices.Sorted(maps.Keys(s.Variables)) {
		if slices.Contains(known, name) || name == token {
			continue
		}
		switch where, near := s.Variables[name].Where, Nearest(name, known); {
		case ofKubernetes.MatchString(where), where == DirectFirst:
		case near != "":
			warnings = append(warnings, fmt.Sprintf("unknown variable %s: did you mean %s?", where, Variable(near)))
		case all:
			warnings = append(warnings, fmt.Sprintf("unknown variable %s: no setting has this name", where))
		}
		delete(s.Variables, name)
	}
	return warnings
}

// Load returns the settings of a program without flags. An unknown key in the file, which a command
// refuses, is only a warning: released programs run with such files.
func Load(environ []string) (given map[string]Value, warnings []string, err error) {
	from, err := Locate(environ, "")
	if err != nil {
		return nil, nil, err
	}
	known := Names()
	warnings = from.DropUnknown(known, false)
	if from.File == "" {
		return from.Variables, warnings, nil
	}
	if given, err = ReadFile(from.File, nil); err != nil {
		return nil, nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if slices.Contains(known, name) || name == token {
			continue
		}
		remedy := "it has no effect"
		if near := Nearest(name, known); near != "" {
			remedy = "did you mean " + near + "?"
		}
		warnings = append(warnings, fmt.Sprintf("%s: unknown setting %s: %s", given[name].Where, name, remedy))
	}
	maps.Copy(given, from.Variables)
	return given, warnings, nil
}

// AdminFile has the settings of root's commands on a host that `graven cluster` has set up.
const AdminFile = "/etc/graven/admin.yaml"
