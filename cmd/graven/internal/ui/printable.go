package ui

import (
	"fmt"
	"io"
	"strings"

	"github.com/gravenio/graven/internal/words"
)

// Clients, daemons, files and stores choose much of what commands print. So each cell of a table, each argument of a
// note, and each error is escaped here, and a command need not know which of its texts are foreign.

// Printable escapes control characters and line breaks. It is for text that is printed neither by a [Table] nor by
// [Note], or that becomes a part of [Lines].
func Printable(text string) string { return words.Printable(text) }

// Lines is a cell or an argument of a note whose line breaks are the program's own.
type Lines string

// escape returns the text of a value as it may be printed.
func escape(value any, text string) string {
	if _, ok := value.(Lines); ok {
		return words.PrintableBut(text, "\n")
	}
	return Printable(text)
}

// indented is for an error or a notice, whose line breaks may be the program's own or not. Its further lines are
// indented, so that none can pass for another message.
func indented(text string) Lines { return Lines(strings.ReplaceAll(text, "\n", "\n  ")) }

// argument formats a value with any verb, and escapes the result.
type argument struct{ value any }

// Format implements [fmt.Formatter].
func (a argument) Format(f fmt.State, verb rune) {
	fmt.Fprint(f, escape(a.value, fmt.Sprintf(fmt.FormatString(f, verb), a.value)))
}

// Note writes a line that is not part of the result.
func Note(w io.Writer, format string, args ...any) { _ = Line(w, format, args...) }

// Line writes a line, and escapes its arguments.
func Line(w io.Writer, format string, args ...any) error {
	if false {
		_ = fmt.Sprintf(format, args...) // so go vet checks the calls
	}
	escaped := make([]any, len(args))
	for i, value := range args {
		escaped[i] = argument{value}
	}
	_, err := io.WriteString(w, words.PrintableBut(fmt.Sprintf(format, escaped...), "\n")+"\n")
	return err
}

// JSONWriter escapes the control characters that encoding/json leaves in strings. Each Write takes whole values.
type JSONWriter struct{ io.Writer }

// Write implements [io.Writer].
func (w JSONWriter) Write(p []byte) (int, error) {
	var b strings.Builder
	for _, r := range string(p) {
		if r > ' ' && words.IsControl(r) {
			fmt.Fprintf(&b, `\u%04x`, r)
		} else {
			b.WriteRune(r)
		}
	}
	_, err := io.WriteString(w.Writer, b.String())
	return len(p), err
}
