package identity

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"sync"
	"time"
)

// watched is a file that is read again when it changes. If the new contents can't be read
// or parsed, it keeps the last valid ones, says that they are stale, and logs an error once. It is
// safe for concurrent use.
type watched[T any] struct {
	path      string
	log       *slog.Logger
	parse     func([]byte) (T, error)
	optional  bool   // a missing file counts as empty
	meanwhile string // what holds while the file can't be used, for the log

	mu      sync.Mutex
	at      stamp
	seen    [sha256.Size]byte // hash of the contents that were read last, valid or not
	readErr error             // of the last attempt to read the file
	invalid error             // why the contents that were read last are invalid
	text    []byte            // those contents, if they are invalid
	value   T
}

// reading is what is known of a file.
type reading[T any] struct {
	value T // the last valid contents
	// stale says that the file may differ from value, and so may have revoked a part of it.
	stale bool
	text  []byte // the file's present contents, if they are readable but invalid
}

// stamp is by what changed detects that a file may have changed, without reading it.
type stamp struct {
	info os.FileInfo
	// fresh says that the file was read so soon after its last change that another change
	// may have the same mtime.
	fresh bool
}

// mtimeResolution is longer than the resolution of mtime in any file system.
const mtimeResolution = 3 * time.Second

func watch[T any](path string, log *slog.Logger, parse func([]byte) (T, error)) (*watched[T], error) {
	w := &watched[T]{path: path, log: log, parse: parse, meanwhile: tokensRefused}
	return w, w.load()
}

const tokensRefused = "tokens that it may have revoked are refused"

// load reads the file for the first time.
func (w *watched[T]) load() error {
	at, b, err := w.read()
	if err != nil {
		return err
	}
	if w.value, err = w.parse(b); err != nil {
		return fmt.Errorf("identity: %s: %w", w.path, err)
	}
	w.at, w.seen = at, sha256.Sum256(b)
	return nil
}

func (w *watched[T]) read() (stamp, []byte, error) {
	info, err := os.Stat(w.path)
	if w.optional && errors.Is(err, fs.ErrNotExist) {
		return stamp{}, nil, nil
	}
	if err != nil {
		return stamp{}, nil, fmt.Errorf("identity: %w", err)
	}
	b, err := readBounded(w.path)
	return stamp{info, time.Since(info.ModTime()) < mtimeResolution}, b, err
}

// changed reports whether the file may differ from the contents that were read last. The caller
// holds mu.
func (w *watched[T]) changed() bool {
	info, err := os.Stat(w.path)
	old := w.at.info
	return err != nil || old == nil || w.at.fresh || !os.SameFile(info, old) || info.Size() != old.Size() ||
		!info.ModTime().Equal(old.ModTime())
}

// current returns what the file has now.
func (w *watched[T]) current() reading[T] {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.changed() {
		if w.refresh(); w.readErr != nil {
			return reading[T]{value: w.value, stale: true}
		}
	}
	return reading[T]{value: w.value, stale: w.invalid != nil, text: w.text}
}

// problem reads the file, even if it seems unchanged, and returns why it can't be used.
func (w *watched[T]) problem() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.refresh()
	return cmp.Or(w.readErr, w.invalid)
}

// refresh reads the file. The caller holds mu.
func (w *watched[T]) refresh() {
	at, b, err := w.read()
	if err != nil && (w.readErr == nil || w.readErr.Error() != err.Error()) {
		w.log.Error("file can't be read; "+w.meanwhile, "file", w.path, "error", err)
	}
	if w.readErr = err; err != nil {
		return
	}
	sum := sha256.Sum256(b)
	if w.at = at; sum == w.seen {
		return
	}
	w.seen = sum
	value, err := w.parse(b)
	if err != nil {
		w.invalid, w.text = fmt.Errorf("identity: %s: %w", w.path, err), b
		w.log.Error("file has changed and is invalid; "+w.meanwhile, "file", w.path, "error", err)
		return
	}
	w.value, w.invalid, w.text = value, nil, nil
	w.log.Info("file read again", "file", w.path)
}
