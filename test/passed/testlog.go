package passed

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// opened returns what a test binary has opened or examined in a tree, from its -test.testlogfile. The binary was started in dir.
func opened(t *tree, log, dir string) ([]string, error) {
	text, err := os.ReadFile(log)
	if err != nil {
		return nil, err
	}
	var all []string
	for line := range strings.Lines(string(text)) {
		operation, name, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		if !filepath.IsAbs(name) {
			name = filepath.Join(dir, name)
		}
		switch operation {
		case "chdir":
			dir = name
		case "open", "stat":
			if name, ok := t.within(name); ok {
				all = append(all, name)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}
