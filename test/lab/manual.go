package lab

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// Blocks returns the fenced blocks below a heading of a page in docs.
func (l *Lab) Blocks(page, heading string) (blocks []string) {
	l.T.Helper()
	text, err := os.ReadFile(filepath.Join(l.Repository, "docs", page))
	l.Check(err)
	_, section, _ := strings.Cut(string(text), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	for _, block := range regexp.MustCompile("(?s)```\\w+\n(.*?)```").FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, block[1])
	}
	if len(blocks) == 0 {
		l.T.Fatalf("%s has no block below %q", page, heading)
	}
	return blocks
}
