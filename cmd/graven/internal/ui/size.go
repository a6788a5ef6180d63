package ui

import (
	"io"
	"strings"

	"github.com/gravenio/graven/internal/words"
)

// Size is a flag's value in bytes, written as 4096, 4KiB, 256M, 10G or 0.5TiB.
type Size int64

// String writes the size so that Set reads the same number again.
func (s *Size) String() string { return words.FlagSize(*s) }

// Set reads a size.
func (s *Size) Set(text string) error {
	n, err := words.ParseSize(text)
	if err != nil {
		return err
	}
	*s = Size(n)
	return nil
}

// Type is what help calls the value.
func (s *Size) Type() string { return "SIZE" }

// noteBitRates says how the rates in a command line are read, if they may be meant otherwise.
func noteBitRates(w io.Writer, args []string) {
	for i, arg := range args {
		name, value, joined := strings.Cut(arg, "=")
		if !joined && i+1 < len(args) {
			value = args[i+1]
		}
		isRate := name == "--bandwidth" || (strings.HasPrefix(name, "--") && strings.HasSuffix(name, "-rate"))
		if note := words.RateNote(value); isRate && note != "" {
			Note(w, "note: %s %s", name, note)
		}
	}
}
