package relay

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"net/http"
)

const (
	allocationPath = "/v1/allocation"
	maxParts       = 8 << 10
	partSize       = 8
	holeBit        = 1 << 63
)

// Allocation calls f for the parts of a range, one after another, until f returns false. It may end early. Holes read as zeroes.
type Allocation func(ctx context.Context, off, n uint64, f func(n uint64, hole bool) bool) error

func (s *Server) getAllocation(w http.ResponseWriter, r *http.Request) {
	off, n, ok := s.admit(w, r, math.MaxInt64)
	if !ok {
		return
	}
	var b []byte
	err := s.allocation(r.Context(), off, uint64(n), func(n uint64, hole bool) bool {
		if hole {
			n |= holeBit
		}
		b = binary.BigEndian.AppendUint64(b, n)
		return len(b) < maxParts*partSize
	})
	answer(w, http.StatusOK, b, err)
}

// Allocation is the [Allocation] of the server's disk.
func (c *Client) Allocation(ctx context.Context, off, n uint64, f func(n uint64, hole bool) bool) error {
	if n == 0 {
		return nil
	}
	rsp, err := c.get(ctx, allocationPath, off, n)
	if err != nil {
		return err
	}
	defer rsp.Body.Close()
	b, err := io.ReadAll(io.LimitReader(rsp.Body, maxParts*partSize))
	switch {
	case err != nil:
		return err
	case rsp.StatusCode == http.StatusOK:
		return visitParts(b, n, f)
	}
	return refusal(rsp.StatusCode, b)
}

var errParts = errors.New("the other gateway's answer does not describe the range")

// visitParts calls f for the parts of a range of n bytes, if all are valid.
func visitParts(b []byte, n uint64, f func(n uint64, hole bool) bool) error {
	if len(b) == 0 || len(b)%partSize != 0 {
		return errParts
	}
	for i := 0; i < len(b); i += partSize {
		length := binary.BigEndian.Uint64(b[i:]) &^ holeBit
		if length == 0 || length > n {
			return errParts
		}
		n -= length
	}
	for ; len(b) > 0; b = b[partSize:] {
		if part := binary.BigEndian.Uint64(b); !f(part&^holeBit, part&holeBit != 0) {
			break
		}
	}
	return nil
}
