package life

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"
)

const (
	blockSize, regionSize = 4096, 32 << 20
	diskSize              = 2*regionSize + 1<<20
	logSize               = 64 << 20
)

// disk has the number with which each region begins. No number is written twice.
type disk [3]uint64

// target is a backup target as the checker reads it.
type target struct {
	bucket      // only its folder, unless the target is in S3
	name, place string
	key         age.Identity
	opened      map[string][]byte // the contents of sealed objects; nil for a damaged one
}

// stored is a backup in a target.
type stored struct {
	Object, Snapshot string
	Size             uint64 `json:"size_bytes"`
	Volume           struct {
		ID    string `json:"volume_id"`
		Owner string
	}
	Runs    []string
	Regions []struct {
		Region int
		Pieces []int
	}

	target   *target
	pieces   []string
	restores bool
	disk     disk
}

func (b stored) id() string { return b.Object[len(b.Object)-16:] }

// backups returns the backups of one moment, each series in its order.
func (t *target) backups() (all []stored) {
	for {
		names := filesIn(t.dir, "runs/")
		all = nil
		for _, name := range names {
			if slices.Contains(names, name+".done") {
				all = append(all, t.read(name))
			}
		}
		if slices.Equal(names, filesIn(t.dir, "runs/")) {
			return all
		}
	}
}

func (t *target) read(manifest string) stored {
	b := stored{Object: manifest, target: t}
	b.Volume.ID = strings.Split(manifest, "_")[1]
	header, contents, _ := bytes.Cut(t.unseal(manifest), []byte("\n"))
	b.restores = json.Unmarshal(header, &b) == nil && json.Unmarshal(contents, &b) == nil
	for _, r := range b.Regions {
		for _, i := range r.Pieces {
			name := fmt.Sprintf("pieces/%s/%s/%06d", strings.Split(manifest, "/")[1], b.Runs[i], r.Region)
			b.pieces = append(b.pieces, name)
			b.restores = b.disk.apply(t.unseal(name)) && b.restores
		}
	}
	return b
}

func (t *target) unseal(name string) []byte {
	sealed, _ := os.ReadFile(filepath.Join(t.dir, name)) // a missing object does not decrypt
	if content, ok := t.opened[string(sealed)]; ok {
		return content
	}
	packed, err := age.Decrypt(bytes.NewReader(sealed), t.key)
	if err != nil {
		return nil
	}
	unpacked, err := zstd.NewReader(packed, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return nil
	}
	defer unpacked.Close()
	if content, err := io.ReadAll(unpacked); err == nil {
		t.opened[string(sealed)] = content
	}
	return t.opened[string(sealed)]
}

// apply reports whether a piece is whole.
func (d *disk) apply(piece []byte) bool {
	rest, ok := bytes.CutPrefix(piece, []byte("rbd diff v1\n"))
	for number := binary.LittleEndian; ok && rest[0] != 'e'; {
		switch tag := rest[0]; tag {
		case 'f', 't':
			rest = rest[5+number.Uint32(rest[1:]):]
		case 's':
			rest = rest[9:]
		default:
			off, n, first := number.Uint64(rest[1:]), number.Uint64(rest[9:]), uint64(0)
			if rest = rest[17:]; tag == 'w' {
				first, rest = number.Uint64(rest), rest[n:]
			}
			if off%regionSize == 0 {
				d[off/regionSize] = first
			}
		}
	}
	return ok
}
