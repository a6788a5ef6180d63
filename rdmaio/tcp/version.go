package tcp

import (
	"fmt"

	"github.com/gravenio/graven/rdmaio"
)

// The protocol versions that this program speaks.
const (
	oldest = 3
	newest = 3
)

// span is a range of protocol versions that one side speaks. The zero span stands for those of
// this program; tests use others.
type span struct{ lowest, highest uint8 }

func (s span) withDefault() span {
	if s == (span{}) {
		return span{oldest, newest}
	}
	return s
}

// String returns the range as it is shown in errors.
func (s span) String() string {
	if s.lowest == s.highest {
		return fmt.Sprintf("version %d", s.lowest)
	}
	return fmt.Sprintf("versions %d to %d", s.lowest, s.highest)
}

// choose returns the highest version that both sides speak.
func (s span) choose(lowest, highest uint32) (uint8, error) {
	v := min(uint32(s.highest), highest)
	if v < uint32(s.lowest) || v < lowest {
		older := "agent"
		if highest < uint32(s.lowest) {
			older = "client"
		}
		return 0, refuse(rdmaio.ErrVersion, "the client offers protocol versions %d to %d, and the agent speaks %v: "+
			"upgrade the %s", lowest, highest, s, older)
	}
	return uint8(v), nil
}

// check returns an error for a version that was chosen but not offered.
func (s span) check(chosen uint32) error {
	if chosen < uint32(s.lowest) || chosen > uint32(s.highest) {
		return refuse(rdmaio.ErrVersion, "the daemon chose protocol version %d, this program offered %v", chosen, s)
	}
	return nil
}
