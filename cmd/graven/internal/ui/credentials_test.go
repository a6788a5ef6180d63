package ui

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestFileHint(t *testing.T) {
	t.Parallel()
	err := fmt.Errorf("identity: %w", &fs.PathError{Op: "open", Path: "my key", Err: syscall.EACCES})
	if got := FileHint(err, "issue one"); !strings.Contains(got, "chmod 640 'my key'") {
		t.Errorf("a file of another user: %s", got)
	}
	if got := FileHint(fs.ErrNotExist, "issue one"); got != "issue one" {
		t.Errorf("a missing file: %s", got)
	}
}

// A token in a variable is often what `$(cat FILE)` or a file of variables made of it.
func TestTokenVariable(t *testing.T) {
	var c Credentials
	for text, want := range map[string]string{"one": "one", "one\n": "one", "one\r": "one", `"one"`: "one", " ": ""} {
		t.Setenv(tokenVariable, text)
		if got, err := c.Token(); got != want || err != nil {
			t.Errorf("%q was taken as %q, %v", text, got, err)
		}
	}
	for _, text := range []string{"two words", "one\ntwo"} {
		t.Setenv(tokenVariable, text)
		if got, err := c.Token(); err == nil || !strings.Contains(err.Error(), tokenVariable) {
			t.Errorf("%q was taken as %q, %v", text, got, err)
		}
	}
}

func TestTokenIsReadEachTime(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "token")
	a := &App{Credentials: Credentials{tokenFile: path}}
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("one\n")
	o, err := a.APIOptions([]string{"http://127.0.0.1:1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"one", "two"} {
		write(want + "\n")
		if got, err := o.Token(); got != want || err != nil {
			t.Errorf("got %q, %v; want %s", got, err, want)
		}
	}
	for _, bad := range []string{"", "\n", "two words", "a\nb"} {
		write(bad)
		if got, err := o.Token(); err == nil {
			t.Errorf("%q was taken as %q", bad, got)
		}
	}
	for _, saved := range []string{"\uFEFFone\r\n", "\xff\xfeo\x00n\x00e\x00\r\x00\n\x00", "'one'\n"} {
		write(saved)
		if got, err := o.Token(); got != "one" || err != nil {
			t.Errorf("%q was taken as %q, %v", saved, got, err)
		}
	}
	write("one")
	for _, endpoint := range []string{"http://10.0.0.1:7070", "http://graven.example"} {
		if _, err := a.APIOptions([]string{"https://10.0.0.2", endpoint}, nil); err == nil || !strings.Contains(err.Error(), endpoint) {
			t.Errorf("%s: %v, want a refusal", endpoint, err)
		}
	}
	if _, err := a.APIOptions([]string{"https://10.0.0.1:7070", "http://localhost:1"}, nil); err != nil {
		t.Errorf("https and loopback: %v", err)
	}
}
