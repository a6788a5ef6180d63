package passed

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// mostRecords bounds the folder. A run of all suites writes about a hundred.
const mostRecords = 4096

// records is the folder with the records of suites that have passed.
type records string

// record says what a test binary has found in the repository.
type record struct {
	Seen map[string]string `json:"seen"` // hashes, by path
}

// has reports whether a suite has passed with these inputs, and would find the same files again.
func (r records) has(key string, t *tree) bool {
	var rec record
	text, err := os.ReadFile(filepath.Join(string(r), key))
	if err != nil || json.Unmarshal(text, &rec) != nil || rec.Seen == nil {
		return false
	}
	for name, was := range rec.Seen {
		if t.seen(name) != was {
			return false
		}
	}
	return true
}

// add writes a record. If that is cut off, the record is no JSON, and does not count.
func (r records) add(key string, t *tree, opened []string) error {
	rec := record{Seen: map[string]string{}}
	for _, name := range opened {
		rec.Seen[name] = t.seen(name)
	}
	text, err := json.Marshal(rec)
	if err = errors.Join(err, os.MkdirAll(string(r), 0o700)); err != nil {
		return err
	}
	r.keep(mostRecords - 1)
	return os.WriteFile(filepath.Join(string(r), key), text, 0o600)
}

// keep removes all but the newest n records. Other processes may remove them, too, so errors don't matter.
func (r records) keep(n int) {
	all, _ := os.ReadDir(string(r))
	if len(all) <= n {
		return
	}
	written := map[string]time.Time{}
	for _, e := range all {
		if info, err := e.Info(); err == nil {
			written[e.Name()] = info.ModTime()
		}
	}
	slices.SortFunc(all, func(a, b os.DirEntry) int { return written[b.Name()].Compare(written[a.Name()]) })
	for _, e := range all[n:] {
		_ = os.Remove(filepath.Join(string(r), e.Name()))
	}
}
