package lint

import (
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

var (
	// notProse matches the lines that Markdown can't continue: rows of tables, headings, HTML and pictures.
	notProse = regexp.MustCompile(`^ *([|#<]|!\[)`)
	// unbreakable matches the start of a list's item, and code, which people copy and search.
	unbreakable = regexp.MustCompile("^ *(- |\\d+\\. )?|`[^`]*`")
)

// wideProse returns the numbers of the lines of prose that exceed 120 columns, and could be broken.
func wideProse(page string) (wide []int) {
	page, _, _ = strings.Cut(page, "<!-- The rest of this page is generated")
	inCode := false
	for i, line := range strings.Split(page, "\n") {
		if strings.HasPrefix(strings.TrimSpace(line), "```") {
			inCode = !inCode
		}
		if !inCode && utf8.RuneCountInString(line) > 120 && !notProse.MatchString(line) &&
			strings.Contains(unbreakable.ReplaceAllString(line, ""), " ") {
			wide = append(wide, i+1)
		}
	}
	return wide
}

func TestProseIsWrapped(t *testing.T) {
	t.Parallel()
	full := strings.Repeat("1 µs ", 24)
	sample := []string{full, full + "a", "| " + full, "- `" + full + "`", "```", full + "a", "```", "- " + full}
	if got := wideProse(strings.Join(sample, "\n")); !slices.Equal(got, []int{2, 8}) {
		t.Errorf("in the sample, the lines %v are too wide", got)
	}
	repository := os.DirFS("../..")
	for _, pattern := range []string{"README.md", "docs/*.md", "docs/*/*.md"} {
		pages, err := fs.Glob(repository, pattern)
		if len(pages) == 0 {
			t.Errorf("no page matches %s (%v)", pattern, err)
		}
		for _, name := range pages {
			text, err := fs.ReadFile(repository, name)
			if err != nil {
				t.Fatal(err)
			}
			for _, line := range wideProse(string(text)) {
				t.Errorf("%s:%d: wrap prose at 120 columns", name, line)
			}
		}
	}
}
