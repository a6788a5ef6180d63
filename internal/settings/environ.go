package settings

import (
	"strings"

	"github.com/gravenio/graven/internal/files/textfile"
)

// Prefix begins the name of every variable that is a setting.
const Prefix = "GRAVEN"

// Value is what a variable or a file sets.
type Value struct {
	Texts []string // one value, the items of a list, or KEY=VALUE for each entry of a map
	Where string   // the variable, or file and line
}

// Variable returns the name of the variable for a setting.
func Variable(setting string) string {
	return Prefix + "_" + strings.ToUpper(strings.ReplaceAll(setting, "-", "_"))
}

// Variables returns the variables of Graven in an environment, by the setting that each one sets.
// It ignores empty ones.
func Variables(environ []string) map[string]Value {
	ours := map[string]Value{}
	for _, v := range environ {
		name, text, _ := strings.Cut(v, "=")
		setting, ok := strings.CutPrefix(name, Prefix+"_")
		if text = textfile.Word(text); ok && text != "" {
			ours[strings.ToLower(strings.ReplaceAll(setting, "_", "-"))] = Value{Texts: []string{text}, Where: name}
		}
	}
	return ours
}
