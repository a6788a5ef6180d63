package smallfile

import (
	"fmt"
	"io"
	"os"
)

// Limits, in bytes.
const (
	MaxSecret = 64 << 10 // a master key, or a target's file
	MaxText   = 1 << 20  // a token, a credentials file, or a bundle of certificates
)

// Read is os.ReadFile for a file of at most limit bytes. It reads nothing of a regular file that is larger.
func Read(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}

	if info.Size() <= limit {
		content, err := io.ReadAll(io.LimitReader(f, limit+1)) // a pipe or a device tells no size
		if int64(len(content)) <= limit {
			return content, err
		}
	}
	return nil, fmt.Errorf("%s is too large: it must have at most %d bytes", path, limit)
}
