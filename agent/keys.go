package agent

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/gravenio/graven/internal/auth/grant"
	"github.com/gravenio/graven/internal/files/atomicfile"
)

const (
	keysName    = "grant-keys.json"
	keysFormat  = 0
	maxKeysFile = 64 << 10 // bytes
)

// keyFile is the content of the file of grant keys.
type keyFile struct {
	Version     int               `json:"version"`
	ClusterID   string            `json:"cluster_id"`
	KeysVersion uint64            `json:"keys_version,omitempty"` // 0 in files written before key rotation existed
	GrantKeys   map[string]string `json:"grant_keys"`
	Retired     map[string]string `json:"retired_keys,omitempty"`
}

// decodeKeys reads a file of grant keys. Each key must match its ID, which is a checksum.
func decodeKeys(b []byte) (keyFile, grant.Ring, error) {
	var f keyFile
	if len(b) > maxKeysFile {
		return f, grant.Ring{}, fmt.Errorf("%d bytes, at most %d", len(b), maxKeysFile)
	}
	if err := json.Unmarshal(b, &f); err != nil {
		return f, grant.Ring{}, err
	}
	if f.Version != keysFormat {
		return f, grant.Ring{}, fmt.Errorf("version %d, this program reads version %d", f.Version, keysFormat)
	}
	keys, err := grant.ParseKeys(f.GrantKeys)
	if err != nil {
		return f, grant.Ring{}, err
	}
	retired, err := grant.ParseKeys(f.Retired)
	return f, grant.Ring{Keys: keys, Retired: retired}, err
}

// loadKeys reads the version and the keys stored in a folder. It returns none, and no
// error, if the folder has none for this cluster.
func loadKeys(dir, cluster string) (uint64, grant.Ring, error) {
	var none grant.Ring
	if dir == "" {
		return 0, none, nil
	}
	b, err := readBounded(dir, keysName, maxKeysFile)
	if b == nil || err != nil {
		return 0, none, err
	}
	f, ring, err := decodeKeys(b)
	if err != nil {
		return 0, none, fmt.Errorf("%s: %w", filepath.Join(dir, keysName), err)
	}
	if f.ClusterID != cluster {
		return 0, none, nil
	}
	return f.KeysVersion, ring, nil
}

// saveKeys replaces the keys in a folder atomically.
func saveKeys(dir, cluster string, keysVersion uint64, ring grant.Ring) error {
	if dir == "" {
		return nil
	}
	b, err := json.Marshal(keyFile{
		Version: keysFormat, ClusterID: cluster, KeysVersion: keysVersion, GrantKeys: ring.Keys.Encode(), Retired: ring.Retired.Encode(),
	})
	if err != nil {
		return err
	}
	if old, err := os.ReadFile(filepath.Join(dir, keysName)); err == nil && bytes.Equal(old, b) {
		return nil
	}
	return replaceFile(dir, keysName, b)
}

// replaceFile replaces a file's content atomically and durably.
func replaceFile(dir, name string, b []byte) error {
	o := atomicfile.Options{Temporary: name + ".new"}
	return atomicfile.Replace(filepath.Join(dir, name), o, atomicfile.Bytes(b))
}

// readBounded reads a file of at most that many bytes; nil if there is none. Of a longer
// file it returns one byte more than that.
func readBounded(dir, name string, most int64) ([]byte, error) {
	file, err := os.Open(filepath.Join(dir, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(io.LimitReader(file, most+1))
}
