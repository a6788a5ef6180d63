package backup

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"

	"github.com/gravenio/graven/internal/fault"
)

// window is how far back zstd looks, in bytes. Decoders accept maxWindow.
const window, maxWindow = 1 << 20, 8 << 20

// sealer compresses and encrypts one object after another, in the same memory.
type sealer struct {
	to     age.Recipient
	packer *zstd.Encoder
	out    bytes.Buffer
}

// newSealer returns a sealer for objects of about this size.
func (t *Target) newSealer(size int64) *sealer {
	packer, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(window), zstd.WithEncoderCRC(false))
	if err != nil {
		panic(err) // only for wrong options
	}
	s := &sealer{to: t.key.Recipient(), packer: packer}
	s.out.Grow(int(size + size/64))
	return s
}

// seal returns what fill writes, as it is stored. The result is valid until the next call.
func (s *sealer) seal(fill func(*zstd.Encoder) error) ([]byte, error) {
	s.out.Reset()
	encrypted, err := age.Encrypt(&s.out, s.to)
	if err != nil {
		return nil, err
	}
	s.packer.Reset(encrypted)
	err = cmp.Or(fill(s.packer), s.packer.Close(), encrypted.Close())
	return s.out.Bytes(), err
}

// unseal passes an object's content to read. Any error but errNewer is damage.
func (t *Target) unseal(name string, sealed []byte, read func(io.Reader) error) error {
	content, _ := t.cache.unpackers.Get().(*zstd.Decoder)
	packed, err := age.Decrypt(bytes.NewReader(sealed), t.key)
	if err == nil && content == nil {
		content, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow))
	}
	if err == nil {
		err = content.Reset(packed)
	}
	if err == nil {
		err = read(content)
		_ = content.Reset(nil) // it lets go of the object, and fails only after Close
		t.cache.unpackers.Put(content)
	}
	if err == nil || errors.Is(err, errNewer) {
		return err
	}
	return fault.Mark(fmt.Errorf("target %s: %s is damaged: %.200s", t.Name, name, err.Error()), ErrDamaged)
}
