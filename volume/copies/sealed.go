package copies

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path"

	"github.com/gravenio/graven/internal/files/atomicfile"
)

const (
	version   = 1
	maxSealed = 8 << 20 // bytes
	beingMade = ".new"  // ends the name of a file that shall replace another
)

// castagnoli is read-only.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// errSealed: a file of the disk's own is damaged, or of a newer release.
var errSealed = errors.New("the file is damaged")

// errChecksum is an errSealed of a file that no release has written so.
var errChecksum = fmt.Errorf("%w", errSealed)

// seal returns a value as JSON, with its version before it and its checksum behind it, one a line.
func seal(v any) ([]byte, error) {
	b, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	b = fmt.Appendf(nil, "graven %d\n%s\n", version, b)
	return fmt.Appendf(b, "%08x\n", crc32.Checksum(b, castagnoli)), nil
}

// unseal reads what seal has returned.
func unseal(b []byte, v any) error {
	const sum = 9 // bytes
	if len(b) < sum {
		return fmt.Errorf("%w: it has only %d bytes", errChecksum, len(b))
	}
	text, end := b[:len(b)-sum], b[len(b)-sum:]
	if want := fmt.Sprintf("%08x\n", crc32.Checksum(text, castagnoli)); string(end) != want {
		return fmt.Errorf("%w: its checksum is wrong", errChecksum)
	}
	head, text, _ := bytes.Cut(text, []byte("\n"))
	if string(head) != fmt.Sprintf("graven %d", version) {
		return fmt.Errorf("%w: it begins with %.40q, but this release reads version %d", errSealed, head, version)
	}
	if err := json.Unmarshal(text, v); err != nil {
		return fmt.Errorf("%w: %w", errSealed, err)
	}
	return nil
}

// load reads a sealed file.
func load(root *os.Root, name string, v any) error {
	f, err := root.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxSealed))
	if err == nil {
		err = unseal(b, v)
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", path.Join(root.Name(), name), err)
	}
	return nil
}

// save replaces a sealed file, atomically and durably. Only one call at a time may write the same file.
func save(root *os.Root, name string, v any) error {
	b, err := seal(v)
	if err != nil {
		return err
	}
	return atomicfile.ReplaceIn(root, name, atomicfile.Options{Temporary: path.Base(name) + beingMade}, atomicfile.Bytes(b))
}

// overwrite is save for a full file system. It takes no more space, and is atomic for a file that fits into a sector and does not get shorter.
func overwrite(root *os.Root, name string, v any) error {
	b, err := seal(v)
	if err != nil {
		return err
	}
	f, err := root.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.Write(b)
	return errors.Join(err, f.Sync(), f.Close())
}

func syncFolder(root *os.Root, name string) error {
	d, err := root.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

func ignore(err, what error) error {
	if errors.Is(err, what) {
		return nil
	}
	return err
}
