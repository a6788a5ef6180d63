package persist

import (
	"errors"
	"fmt"

	"github.com/gravenio/graven/pmemlog/crc32c"
)

// Line is the size of a cache line on amd64, in bytes. On every architecture, Stream copies
// whole lines of this size.
const Line = 64

// callBytes is the most that one call into assembly flushes or streams, in bytes. Assembly
// can't be preempted, so a garbage collection would stop all other goroutines until a
// longer call ends. It is a multiple of Line.
const callBytes = 64 << 10

// Method is the instruction that writes cache lines back to memory.
type Method int

// The methods, fastest first.
const (
	CLWB       Method = iota + 1 // amd64: writes the line back, and may keep it in the cache
	CLFLUSHOPT                   // amd64: writes the line back, and drops it from the cache
	CLFLUSH                      // amd64: as CLFLUSHOPT, but one line after the other
	DCCVAP                       // arm64: cleans to the point of persistence
	Fence                        // no write-back: the caches survive a power cut
)

// String names the instruction.
func (m Method) String() string {
	switch m {
	case CLWB:
		return "clwb"
	case CLFLUSHOPT:
		return "clflushopt"
	case CLFLUSH:
		return "clflush"
	case DCCVAP:
		return "dc cvap"
	case Fence:
		return "fence only"
	default:
		return fmt.Sprintf("method %d", int(m))
	}
}

// ErrUnsupported is returned if the CPU lacks the instruction for a method.
var ErrUnsupported = errors.New("persist: not supported by this CPU")

// Detect returns the fastest method that this CPU supports, or ErrUnsupported if there is
// none.
func Detect() (Method, error) {
	for m := CLWB; m < Fence; m++ {
		if supported(m) {
			return m, nil
		}
	}
	return 0, fmt.Errorf("%w: no known instruction writes a cache line back to persistent memory", ErrUnsupported)
}

// CPU makes stores persistent by one method. Create it with [New]; the zero value doesn't
// work.
type CPU struct {
	method Method
	line   uintptr // bytes that one instruction writes back
	wide   bool    // Stream stores 64 bytes at once
	short  int     // see Short
}

// New returns a CPU that uses the method, or ErrUnsupported if this CPU lacks it.
func New(m Method) (CPU, error) {
	if !supported(m) {
		return CPU{}, fmt.Errorf("%w: %s", ErrUnsupported, m)
	}
	return CPU{method: m, line: lineSize(), wide: wideStores(), short: shortStores(m)}, nil
}

// Method returns the method.
func (c *CPU) Method() Method { return c.method }

// Flush starts to write back the cache lines that hold b. They are persistent after the
// next Fence.
func (c *CPU) Flush(b []byte) {
	if c.method == Fence {
		return
	}
	for len(b) > 0 {
		n := min(len(b), callBytes)
		flush(c.method, b[:n], c.line)
		b = b[n:]
	}
}

// StreamSum is Stream, and returns [crc32c.Update] of crc with src. If the CPU supports
// [crc32c.Stream], the sum is taken from the registers that are stored, and costs next to
// nothing.
func (c *CPU) StreamSum(dst, src []byte, crc uint32) uint32 {
	if !crc32c.Streams() {
		c.Stream(dst, src)
		return crc32c.Update(crc, src)
	}
	return crc32c.Stream(crc, dst, src)
}

// mustStream panics if dst and src don't have the length and alignment that Stream needs.
func mustStream(dst, src []byte) {
	if len(dst) != len(src) || len(dst)%Line != 0 || !aligned(dst) {
		panic(fmt.Sprintf("persist: stream of %d bytes to %d bytes: both lengths must be the same multiple of %d, and the target aligned to it", len(src), len(dst), Line))
	}
}

// Stream copies src to dst past the cache if the CPU can do that, else through the cache
// with a Flush. The bytes are persistent after the next Fence. dst and src must have the
// same length, a multiple of Line, and dst must be aligned to Line bytes: Stream panics if
// not.
func (c *CPU) Stream(dst, src []byte) {
	mustStream(dst, src)
	for len(dst) > 0 {
		n := min(len(dst), callBytes)
		c.stream(dst[:n], src[:n])
		dst, src = dst[n:], src[n:]
	}
}

// Short returns the largest write, in bytes, for which a copy and a Flush are faster than
// Stream; 0 if Stream is always faster.
func (c *CPU) Short() int { return c.short }

// Fence returns when all that this goroutine has flushed or streamed is persistent.
func (c *CPU) Fence() { fence() }
