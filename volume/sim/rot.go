package sim

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/volume/format"
)

// rot is damage of an object: one byte differs.
type rot struct {
	at    int64
	wrong byte // the byte there; a stage has no checksum that would tell
	file  os.FileInfo
	told  time.Time // when a gateway has learned of it; zero if none has
}

// soon is after how long a gateway takes into account what it was told, also if a request was on its way.
const soon = 5 * time.Second

// has reports whether a copy has an object that is intact.
func (c *cluster) has(r copyRecord, name string) bool {
	dir := c.folder(r)
	file := filepath.Join(dir, name)
	_, err := os.Stat(file)
	return dir != "" && err == nil && !c.isRotten(file)
}

// isRotten reports whether a file is still damaged. It may have been stored anew, or deleted.
func (c *cluster) isRotten(file string) bool {
	if c.rotten[file] == nil {
		return false
	}
	parts := strings.Split(file, "/")
	n, _ := format.ParseName(strings.Join(parts[len(parts)-3:], "/"))
	if b, err := os.ReadFile(file); err == nil {
		if bad, err := format.Verify(b, n); bad > 0 || err != nil {
			return true
		}
		if r := c.rotten[file]; n.Kind == format.KindStage && r.at < int64(len(b)) && b[r.at] == r.wrong {
			return true
		}
	}
	delete(c.rotten, file)
	return false
}

// damagedOf returns which objects of a copy are damaged.
func (c *cluster) damagedOf(r copyRecord) (names []string) {
	dir := c.folder(r) + "/"
	for file := range c.rotten {
		if name, ok := strings.CutPrefix(file, dir); ok && dir != "/" && c.isRotten(file) { // a lost disk has no folder
			names = append(names, name)
		}
	}
	return names
}

// flip changes a byte of a file, or changes it back.
func flip(file string, at int64) {
	f, err := os.OpenFile(file, os.O_RDWR, 0)
	must(err)
	b := make([]byte, 1)
	_, err = f.ReadAt(b, at)
	must(err)
	b[0] ^= 1
	_, err = f.WriteAt(b, at)
	must(err)
	must(f.Close())
}

// damage changes a byte of an object.
func (c *cluster) damage(r copyRecord, name string) {
	file := filepath.Join(c.folder(r), name)
	info, err := os.Stat(file)
	must(err)
	b, err := os.ReadFile(file)
	must(err)
	at := c.n(len(b))
	if isStage(name) { // the rest may be unused
		at = c.n(max(1, len(bytes.TrimRight(b, "\x00"))))
	}
	c.rotten[file] = &rot{at: int64(at), wrong: b[at] ^ 1, file: info}
	flip(file, int64(at))
	c.followLinks()
	c.note("copy %x has a damaged %s", r.id[2:6], name)
}

func isStage(name string) bool {
	n, _ := format.ParseName(name)
	return n.Kind == format.KindStage
}

// followLinks notes damage under both names of a stage that has become a segment.
func (c *cluster) followLinks() {
	for file, r := range c.rotten {
		others, err := filepath.Glob(filepath.Join(file, "..", "..", "[st]", "*"))
		must(err)
		for _, other := range others {
			if info, err := os.Stat(other); err == nil && c.rotten[other] == nil && os.SameFile(info, r.file) {
				c.rotten[other] = &rot{at: r.at, wrong: r.wrong, file: info}
			}
		}
	}
}

// heal takes back damage of which the gateway did not know when it decided something: it has come later, so to speak.
func (c *cluster) heal() {
	for file, r := range c.rotten {
		if c.isRotten(file) && (r.told.IsZero() || time.Since(r.told) < soon) {
			flip(file, r.at)
			delete(c.rotten, file)
		}
	}
}

// healLast takes back damage of objects that no complete copy has intact. No head names the incomplete copy that has, so a restored etcd may not know it.
func (c *cluster) healLast() {
	if len(c.rotten) == 0 { // also before there are copies
		return
	}
	copies := c.of(c.origin).copies
	for _, r := range copies {
		for _, name := range c.damagedOf(r) {
			if !slices.ContainsFunc(copies, func(o copyRecord) bool { return o.complete && c.has(o, name) }) {
				file := filepath.Join(c.folder(r), name)
				flip(file, c.rotten[file].at)
				delete(c.rotten, file)
				c.note("copy %x has %s intact again", r.id[2:6], name)
			}
		}
	}
}

// scrubbed adds to an agent's answer about a copy which of its objects are damaged, as if a scrub had just found that.
func (c *cluster) scrubbed(path string, answer *http.Response) {
	id, ok := strings.CutSuffix(strings.TrimPrefix(path, "/v1/copies/"), "/room")
	if !ok || answer.StatusCode != http.StatusOK {
		return
	}
	var room map[string]any
	b, err := io.ReadAll(answer.Body)
	must(err)
	must(json.Unmarshal(b, &room))
	c.mu.Lock()
	defer c.mu.Unlock()
	var all []string
	for _, h := range c.hosts {
		r := copyRecord{disk: h.id}
		r.id, _ = format.ParseID(id)
		for _, name := range c.damagedOf(r) {
			if isStage(name) { // no scrub finds that
				continue
			}
			all = append(all, name)
			if of := c.rotten[filepath.Join(c.folder(r), name)]; of.told.IsZero() {
				of.told = time.Now()
			}
		}
	}
	room["damaged"] = all
	b, err = json.Marshal(room)
	must(err)
	answer.Body = io.NopCloser(bytes.NewReader(b))
}
