package masterkey

import (
	"cmp"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"unicode/utf8"

	"github.com/gravenio/graven/internal/files/atomicfile"
	"github.com/gravenio/graven/internal/files/smallfile"
	"github.com/gravenio/graven/internal/files/textfile"
)

// Folder is the path of a folder with master keys. The empty path has no keys.
type Folder string

const (
	// DefaultFolder is the folder unless the setting --master-keys names another folder.
	DefaultFolder Folder = "/etc/graven/master-keys"

	suffix   = ".key"
	keyBytes = 32
)

// New returns the content of the file of a new key.
func New() []byte {
	key := make([]byte, keyBytes)
	rand.Read(key) // never fails
	return fmt.Appendf(nil, "%x\n", key)
}

// Parse returns the key in a file's content.
func Parse(content []byte) ([]byte, error) {
	decoded, invalid := textfile.Decode(content) // a raw key is no text
	text := strings.TrimSpace(string(decoded))
	for _, decode := range []func(string) ([]byte, error){hex.DecodeString, base64.StdEncoding.DecodeString} {
		if key, err := decode(text); err == nil && len(key) == keyBytes {
			return key, nil
		}
	}
	if len(content) == keyBytes && !utf8.Valid(content) { // a text is a password, or a key that was cut off
		return content, nil
	}
	if invalid != nil && utf8.Valid(content) {
		return nil, invalid
	}
	return nil, errors.New("it must have 32 random bytes: raw, as 64 hexadecimal digits, or in base64")
}

// Path returns where a key's file is.
func (d Folder) Path(name string) string { return filepath.Join(string(d), name+suffix) }

// Names returns the names of the keys. A missing folder has none.
func (d Folder) Names() (names []string, _ error) {
	entries, err := os.ReadDir(string(d))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, unusablef("list the master keys: %w", err)
	}
	for _, e := range entries {
		if name, ok := strings.CutSuffix(e.Name(), suffix); ok && CheckName(name) == nil {
			names = append(names, name)
		}
	}
	return names, nil
}

// Add stores a key, which the folder's group may read. It never replaces a key: the error is then fs.ErrExist.
func (d Folder) Add(name string, content []byte) error {
	var st syscall.Stat_t
	if err := cmp.Or(os.MkdirAll(string(d), 0o700), syscall.Stat(string(d), &st)); err != nil {
		return err
	}
	unfinished := filepath.Join(string(d), atomicfile.Unfinished+rand.Text())
	defer func() { _ = os.Remove(unfinished) }() // it may not exist
	o := atomicfile.Options{New: &atomicfile.Access{UID: int(st.Uid), GID: int(st.Gid), Mode: 0o640}}
	if err := atomicfile.Replace(unfinished, o, atomicfile.Bytes(content)); err != nil {
		return err
	}
	if err := os.Link(unfinished, d.Path(name)); err != nil {
		return &fs.PathError{Op: "create", Path: d.Path(name), Err: errors.Unwrap(err)}
	}
	return errors.Join(os.Remove(unfinished), atomicfile.SyncDir(string(d)), atomicfile.SyncDir(string(d)+"/.."))
}

// Remove deletes a key's file.
func (d Folder) Remove(name string) error {
	return cmp.Or(os.Remove(d.Path(name)), atomicfile.SyncDir(string(d)))
}

func (d Folder) open(name string) (cipher.AEAD, error) {
	if d == "" {
		return nil, unusablef("master key %s is missing: the API server has no --master-keys", name)
	}
	key, err := smallfile.Read(d.Path(name), smallfile.MaxSecret)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, unusablef("master key %s is missing: the API server has no file %s", name, d.Path(name))
	}
	if err != nil {
		return nil, unusablef("the API server can't read master key %s: %w", name, err)
	}
	if key, err = Parse(key); err != nil {
		return nil, unusablef("the API server's file %s is no master key: %w", d.Path(name), err)
	}
	block, _ := aes.NewCipher(key) // Parse has checked the length
	return cipher.NewGCMWithRandomNonce(block)
}

func (d Folder) wrap(_ context.Context, name, volumeID string, keys []byte) (string, error) {
	master, err := d.open(name)
	if err != nil {
		return "", err
	}
	return base64.StdEncoding.EncodeToString(master.Seal(nil, nil, keys, []byte(volumeID))), nil
}

func (d Folder) unwrap(_ context.Context, name, volumeID, sealed string) ([]byte, error) {
	master, err := d.open(name)
	if err != nil {
		return nil, err
	}
	keys, err := base64.StdEncoding.DecodeString(sealed)
	if err == nil {
		keys, err = master.Open(nil, nil, keys, []byte(volumeID))
	}
	if err != nil {
		return nil, errMismatch(name)
	}
	return keys, nil
}
