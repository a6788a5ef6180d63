package identity

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/gravenio/graven/internal/files/atomicfile"
	"github.com/gravenio/graven/internal/files/smallfile"
	"github.com/gravenio/graven/internal/files/textfile"
)

// AddToken appends an entry to a token file. If the file does not exist, it is created with
// access for its owner only. An invalid file is not changed.
func AddToken(path string, e Entry) error {
	unlock, err := atomicfile.Lock(path)
	if err != nil {
		return fmt.Errorf("identity: %w", err)
	}
	defer unlock()
	text, err := smallfile.Read(path, smallfile.MaxText)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("identity: %w", err)
	}
	if text, err = textfile.Decode(text); err != nil {
		return fmt.Errorf("identity: %s: %w", path, err)
	}
	if len(text) > 0 && text[len(text)-1] != '\n' {
		text = append(text, '\n')
	}
	return replaceTokens(path, append(text, e.String()+"\n"...))
}

// RemoveTokens removes all entries with that name from a token file, and returns their
// number. The rest of the file stays as it is.
func RemoveTokens(path, name string) (int, error) {
	unlock, err := atomicfile.Lock(path)
	if err != nil {
		return 0, fmt.Errorf("identity: %w", err)
	}
	defer unlock()
	text, err := smallfile.Read(path, smallfile.MaxText)
	if err != nil {
		return 0, fmt.Errorf("identity: %w", err)
	}
	if text, err = textfile.Decode(text); err != nil {
		return 0, fmt.Errorf("identity: %s: %w", path, err)
	}
	if _, err := ParseTokens(text); err != nil {
		return 0, fmt.Errorf("identity: %s: %w", path, err)
	}
	var kept bytes.Buffer
	n := 0
	for line := range strings.Lines(string(text)) {
		if e, err := parseEntry(strings.TrimSpace(line)); err == nil && e.Principal.Name == name {
			n++
			continue
		}
		kept.WriteString(line)
	}
	if n == 0 {
		return 0, nil
	}
	return n, replaceTokens(path, kept.Bytes())
}

func replaceTokens(path string, text []byte) error {
	if _, err := ParseTokens(text); err != nil {
		return fmt.Errorf("identity: %s: %w", path, err)
	}
	return ReplaceFile(path, text)
}

// ReplaceFile writes a file atomically: readers see the old or the new contents, also after
// a crash. A new file can be read only by its owner. An existing file keeps its owner, group and
// mode, or else it is not changed. A symbolic link stays, and its target is replaced.
func ReplaceFile(path string, b []byte) error {
	if err := atomicfile.Write(path, b); err != nil {
		return fmt.Errorf("identity: %w", err)
	}
	return nil
}
