package passed

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// tree is the files of a repository that git does not ignore, committed or not.
type tree struct {
	root  string
	files map[string]string // hashes, by path below root
}

// readTree reads the repository that has the folder.
func readTree(dir string) (*tree, error) {
	root, err := output(dir, "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return nil, err
	}
	t := &tree{root: strings.TrimSpace(root), files: map[string]string{}}
	list, err := output(t.root, "git", "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}
	for _, name := range strings.FieldsFunc(list, func(r rune) bool { return r == 0 }) {
		switch hash, err := hashFile(filepath.Join(t.root, name)); {
		case errors.Is(err, fs.ErrNotExist): // it was deleted, and that is not committed yet
		case err != nil:
			return nil, err
		default:
			t.files[name] = hash
		}
	}
	return t, nil
}

// sum returns a hash of the names and contents of some files.
func (t *tree) sum(counts func(name string) bool) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(t.files)) {
		if counts(name) {
			all = append(all, name, t.files[name])
		}
	}
	return hash(all...)
}

func (t *tree) sumOfAll() string { return t.sum(func(string) bool { return true }) }

// seen returns a hash of what a program finds at a path: a file's contents, the names in a folder, or nothing.
func (t *tree) seen(name string) string {
	if hash, ok := t.files[name]; ok {
		return hash
	}
	entries := map[string]bool{}
	for file := range t.files {
		if rest, ok := strings.CutPrefix(file, name+"/"); ok || name == "." {
			entry, _, _ := strings.Cut(rest, "/")
			entries[entry] = true
		}
	}
	return hash(slices.Sorted(maps.Keys(entries))...)
}

// within returns the name in the tree of an absolute path, or false if the path is outside.
func (t *tree) within(absolute string) (string, bool) {
	name, err := filepath.Rel(t.root, absolute)
	return path.Clean(name), err == nil && filepath.IsLocal(name)
}

// hashFile covers the contents and whether the file can be executed, or the target of a link.
func hashFile(name string) (string, error) {
	info, err := os.Lstat(name)
	if err != nil {
		return "", err
	}
	if !info.Mode().IsRegular() {
		target, _ := os.Readlink(name) // "" for a folder, such as a repository within this one
		return hash("link", target), nil
	}
	f, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	h := sha256.New()
	_, err = io.Copy(h, f)
	return fmt.Sprintf("%x %t", h.Sum(nil), info.Mode()&0o100 != 0), err
}

func hash(parts ...string) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", parts)))
}

func output(dir, program string, args ...string) (string, error) {
	var complaint strings.Builder
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stderr = dir, &complaint
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", cmd, err, strings.TrimSpace(complaint.String()))
	}
	return string(out), nil
}
