package servicecmd

import (
	"fmt"
	"log/slog"
	"os"
	"sync"
)

// auditFile appends records to a file. If the file was renamed or removed, the next record creates
// a new file. It is safe for concurrent use.
type auditFile struct {
	path  string
	spare *slog.Logger // gets records that can't be written

	mu sync.Mutex
	f  *os.File
}

// openAudit returns the logger of audit records and the function that closes its file. Without a
// path the logger is nil: the server then uses its own log.
func openAudit(path string, spare *slog.Logger) (*slog.Logger, func(), error) {
	if path == "" {
		return nil, func() {}, nil
	}
	a := &auditFile{path: path, spare: spare}
	if err := a.open(); err != nil {
		return nil, nil, fmt.Errorf("--audit-log: %w", err)
	}
	return slog.New(slog.NewJSONHandler(a, nil)), a.close, nil
}

func (a *auditFile) open() (err error) {
	a.f, err = os.OpenFile(a.path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	return err
}

// Write takes one record.
func (a *auditFile) Write(record []byte) (int, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	err := a.follow()
	if err == nil {
		_, err = a.f.Write(record)
	}
	if err != nil {
		a.spare.Error("failed to write to the audit log; this line has the record", "file", a.path, "error", err, "record", string(record))
	}
	return len(record), nil
}

// follow reopens the file if the path now names another file, or no file.
func (a *auditFile) follow() error {
	if a.f != nil {
		named, err := os.Stat(a.path)
		mine, merr := a.f.Stat()
		if err == nil && merr == nil && os.SameFile(named, mine) {
			return nil
		}
		_ = a.f.Close()
		a.f = nil
	}
	return a.open()
}

func (a *auditFile) close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.f != nil {
		_ = a.f.Close()
		a.f = nil
	}
}
