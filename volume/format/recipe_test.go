package format

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/gravenio/graven/test/golden"
)

// payloads has the payloads of records by LSN.
type payloads map[uint64][]byte

func (r payloads) read(p []byte, lsn uint64, off int) error {
	if off+len(p) > len(r[lsn]) {
		return errors.New("no record is there")
	}
	copy(p, r[lsn][off:])
	return nil
}

// fullRecipe builds a segment of true size from records of 1 to 16 blocks, of which it has some parts.
func fullRecipe(t testing.TB) (object []byte, name Name, sources []Source, log payloads) {
	t.Helper()
	random, content := rand.New(rand.NewPCG(1, 2)), rand.NewChaCha8([32]byte{1})
	name = Name{Volume: volume, Kind: KindSegment, Number: Number{5, term}}
	b, log, lsn, place := NewBuilder(Trailer{Name: name, First: 64}, nil), payloads{}, uint64(64), uint64(0)
	for b.Blocks() < MaxBlocks {
		payload := make([]byte, (1+random.IntN(16))*BlockSize)
		_, _ = content.Read(payload)
		log[lsn] = payload
		first := random.IntN(len(payload) / BlockSize)
		s := Source{LSN: lsn, Block: uint32(first), Blocks: uint32(min(1+random.IntN(len(payload)/BlockSize-first), MaxBlocks-b.Blocks()))}
		for i := range int(s.Blocks) {
			if _, err := b.Add(place+uint64(i), func(p []byte) error { return log.read(p, lsn, (first+i)*BlockSize) }); err != nil {
				t.Fatal(err)
			}
		}
		b.AddZeroes(place+uint64(s.Blocks), 3)
		sources, place, lsn = append(sources, s), place+uint64(s.Blocks)+5, lsn+uint64(len(payload))+64
	}
	object, _ = b.Finish()
	return object, name, sources, log
}

// Whoever has the log gets the segment's bytes from a recipe that is a hundredth of them.
func TestRecipe(t *testing.T) {
	t.Parallel()
	object, name, sources, log := fullRecipe(t)
	b := EncodeRecipe(object, sources)
	if len(b) > len(object)/90 {
		t.Errorf("the recipe of %d bytes has %d", len(object), len(b))
	}
	r, err := DecodeRecipe(b, name)
	if err != nil {
		t.Fatal(err)
	}
	got, err := io.ReadAll(r.Object(log.read))
	if err != nil || r.Size() != int64(len(object)) || !bytes.Equal(got, object) {
		t.Errorf("the object has %d bytes, not %d, or others: %v", len(got), len(object), err)
	}
	delete(log, sources[len(sources)/2].LSN)
	if _, err := io.ReadAll(r.Object(log.read)); err == nil {
		t.Error("a record is missing, and the object is complete")
	}
	one := make([]Source, MaxBlocks) // the largest one
	for i := range one {
		one[i] = Source{LSN: 64, Blocks: 1}
	}
	if b := EncodeRecipe(object, one); len(b) > MaxRecipe {
		t.Errorf("a recipe has %d bytes, and the limit is %d", len(b), MaxRecipe)
	}
}

func TestWrongRecipes(t *testing.T) {
	t.Parallel()
	object, name, sources, _ := fullRecipe(t)
	b := EncodeRecipe(object, sources)
	le := binary.LittleEndian
	for what, spoil := range map[string]func(b []byte) []byte{
		"empty":             func([]byte) []byte { return nil },
		"cut off":           func(b []byte) []byte { return b[:len(b)-1] },
		"only sources":      func(b []byte) []byte { return b[:recipeFixed+len(sources)*sourceSize] },
		"version":           func(b []byte) []byte { b[0]++; return b },
		"too many sources":  func(b []byte) []byte { le.PutUint32(b[4:], 1<<31); return b },
		"a source less":     func(b []byte) []byte { le.PutUint32(b[4:], uint32(len(sources)-1)); return b },
		"an empty source":   func(b []byte) []byte { le.PutUint32(b[recipeFixed+12:], 0); return b },
		"a block more":      func(b []byte) []byte { le.PutUint32(b[recipeFixed+12:], sources[0].Blocks+1); return b },
		"a long source":     func(b []byte) []byte { le.PutUint32(b[recipeFixed+12:], 1<<32-1); return b },
		"a block far away":  func(b []byte) []byte { le.PutUint32(b[recipeFixed+8:], 1<<32-1); return b },
		"an impossible LSN": func(b []byte) []byte { le.PutUint64(b[recipeFixed:], 1<<64-1); return b },
		"more bytes": func(b []byte) []byte {
			return slices.Insert(b, recipeFixed+len(sources)*sourceSize, make([]byte, 8)...)
		},
	} {
		if _, err := DecodeRecipe(spoil(slices.Clone(b)), name); !errors.Is(err, ErrCorrupt) && !errors.Is(err, ErrVersion) {
			t.Errorf("%s: %v", what, err)
		}
	}
	for _, kind := range []Kind{KindMerged, KindPages, KindCheckpoint} {
		other := name
		other.Kind = kind
		if _, err := DecodeRecipe(b, other); !errors.Is(err, ErrCorrupt) {
			t.Errorf("kind %c: %v", kind, err)
		}
	}
}

// Hosts of several releases exchange recipes.
func TestRecipeVersion1(t *testing.T) {
	t.Parallel()
	trailer, object, _ := someSegment(t, Version2)
	sources := []Source{{LSN: 64, Blocks: 2}, {LSN: 9000, Block: 7, Blocks: 1}}
	b := golden.Check(t, "recipe.v1", EncodeRecipe(object, sources))
	if r, err := DecodeRecipe(b, trailer.Name); err != nil || r.Size() != int64(len(object)) {
		t.Errorf("%+v, %v", r, err)
	}
}

// A recipe that is accepted leads to as many bytes as it says, and asks for no byte beyond.
func FuzzDecodeRecipe(f *testing.F) {
	trailer, object, _ := someSegment(f, Version2)
	f.Add(EncodeRecipe(object, []Source{{LSN: 64, Blocks: 2}, {LSN: 9000, Block: 7, Blocks: 1}}))
	empty := NewBuilder(trailer, nil)
	empty.AddZeroes(5, 4)
	object, _ = empty.Finish()
	f.Add(EncodeRecipe(object, nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := DecodeRecipe(b, trailer.Name)
		if err != nil {
			return
		}
		asked := 0
		n, err := io.Copy(io.Discard, r.Object(func(p []byte, lsn uint64, off int) error {
			if asked += len(p); len(p) == 0 || lsn > maxLSN || off < 0 || off+len(p) > 2*MaxBlocks*BlockSize {
				t.Fatalf("asks for %d bytes from %d on at LSN %d", len(p), off, lsn)
			}
			return nil
		}))
		if err != nil || n != r.Size() || asked != int(r.Blocks)*BlockSize {
			t.Fatalf("%d bytes of %d, with %d of the log: %v", n, r.Size(), asked, err)
		}
	})
}
