package ui

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/internal/files/textfile"
)

// wordList is the value of a flag that may be repeated, and takes its default as one word.
type wordList struct {
	words []string
	given bool // words is no longer the default
}

var _ pflag.SliceValue = (*wordList)(nil)

// Repeatable adds a flag for one or more words, which may be repeated or have commas. The list has each word once, in
// lower case.
func Repeatable(f *pflag.FlagSet, name, value, usage string) *[]string {
	l := &wordList{words: textfile.List(value)}
	f.Var(l, name, usage)
	return &l.words
}

// Set adds words.
func (l *wordList) Set(text string) error {
	more := textfile.List(strings.ToLower(text))
	if len(more) == 0 && len(l.words) > 0 { // an empty variable in a script must not select the default
		return errors.New("must not be empty")
	}
	if !l.given {
		l.words, l.given = nil, true
	}
	for _, word := range more {
		if !slices.Contains(l.words, word) {
			l.words = append(l.words, word)
		}
	}
	return nil
}

func (l *wordList) String() string { return strings.Join(l.words, ",") }

// Type returns the type that these flags were released with.
func (*wordList) Type() string { return "string" }

// Append implements [pflag.SliceValue].
func (l *wordList) Append(word string) error { return l.Set(word) }

// Replace implements [pflag.SliceValue].
func (l *wordList) Replace(words []string) error {
	l.words = words
	return nil
}

// GetSlice implements [pflag.SliceValue].
func (l *wordList) GetSlice() []string { return l.words }
