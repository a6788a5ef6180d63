package format

import (
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/gravenio/graven/test/testseed"
)

// someShortCheckpoint has a few pages at both ends of its disk.
func someShortCheckpoint(size uint64) *Checkpoint {
	c, _ := someCheckpoint2()
	c.Size, c.Pages = size, make([]Ref, PagesOf(size))
	copy(c.Pages, []Ref{PageRef(1, 0), PageRef(1, 1), PageRef(1, 2), Damaged, Damaged})
	c.Pages[len(c.Pages)-1] = PageRef(2, 7)
	c.CountRuns()
	return c
}

func TestShortCheckpointOfTheLargestDisk(t *testing.T) {
	t.Parallel()
	c := someShortCheckpoint(MaxSize)
	_, at := someCheckpoint2()
	b := c.Encode(at)
	if got, err := DecodeCheckpoint(b, at.Name); err != nil || !slices.Equal(got.Pages, c.Pages) || len(b) > 1<<10 ||
		got.Bytes() != int64(len(b)) {
		t.Errorf("%d bytes, %v", len(b), err)
	}
}

func TestShortCheckpointsAtRandom(t *testing.T) {
	t.Parallel()
	seed := testseed.New(t)
	random := rand.New(rand.NewPCG(seed, 0))
	_, at := someCheckpoint2()
	for range 200 {
		c := someShortCheckpoint(16 << 30)
		for i := 0; i < len(c.Pages); { // runs also go on in the next object
			first := []Ref{Hole, Damaged, PageRef(1+random.Uint64N(3), random.IntN(MaxBlocks))}[random.IntN(3)]
			for n := range uint64(min(len(c.Pages)-i, 1+random.IntN(1<<random.IntN(13)))) {
				c.Pages[i] = first.Plus(n)
				i++
			}
		}
		c.CountRuns()
		b := c.Encode(at)
		if got, err := DecodeCheckpoint(b, at.Name); err != nil || !reflect.DeepEqual(got, c) ||
			c.Bytes() != int64(len(b)) || c.words > len(c.Pages) {
			t.Fatalf("seed %d: %d bytes, want %d: %v", seed, len(b), c.Bytes(), err)
		}
	}
}

func TestDamagedRuns(t *testing.T) {
	t.Parallel()
	_, at := someCheckpoint2()
	for name, words := range map[string]map[int]Ref{
		"a length comes first":    {0: 3},
		"two lengths in a row":    {2: 2},
		"too many":                {1: 4},
		"too few":                 {1: 2},
		"far too many":            {5: 1<<63 - 1},
		"beyond its object's end": {0: PageRef(1, MaxBlocks-2)},
	} {
		b := someShortCheckpoint(1 << 30).Encode(at)
		for i, word := range words {
			binary.LittleEndian.PutUint64(b[checkpointFixed+checkpointMore+8*i:], uint64(word))
		}
		fixSums(b)
		if _, err := DecodeCheckpoint(b, at.Name); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
