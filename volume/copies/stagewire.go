package copies

import (
	"context"
	"fmt"
	"net/http"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/staging"
)

const (
	// headerPiece has the first block of a piece, the blocks of its stage, and its checksum.
	headerPiece = "Graven-Piece"
	pieceFormat = "%d/%d %08x"
	// maxPieces is how many pieces a disk writes at a time. Others wait.
	maxPieces = 32
)

// PutPiece is for this module's gateways. It stores a piece of a stage of so many blocks durably. It must not be repeated.
func (c *Client) PutPiece(ctx context.Context, name string, blocks int, p staging.Piece) error {
	answer, err := c.request(ctx, http.MethodPatch, "/"+name, nil, p.Data, http.Header{headerPiece: {fmt.Sprintf(pieceFormat, p.Block, blocks, p.Sum)}})
	if err != nil {
		return err
	}
	return answer.Body.Close()
}

// parsePiece reads the header of a piece of so many bytes.
func parsePiece(header string, bytes int64) (p pieceHeader, err error) {
	_, err = fmt.Sscanf(header, pieceFormat, &p.first, &p.size, &p.sum)
	if err != nil || p.size > format.MaxStageBlocks || p.first < 0 || p.first >= p.size || bytes <= 0 || bytes%block != 0 || bytes/block > int64(p.size-p.first) {
		return p, fmt.Errorf("%w: %d bytes with the header %s: %.40q are no whole blocks in a stage of at most %d", ErrRequest, bytes, headerPiece, header, format.MaxStageBlocks)
	}
	p.blocks = int(bytes / block)
	return p, nil
}

func (h *handler) piece(x *exchange, name format.Name) error {
	if name.Kind != format.KindStage {
		return fmt.Errorf("%w: %s is no stage", ErrRequest, name)
	}
	p, err := parsePiece(x.r.Header.Get(headerPiece), x.r.ContentLength)
	if err != nil {
		return err
	}
	select {
	case h.pieces <- struct{}{}:
		defer func() { <-h.pieces }()
	case <-x.r.Context().Done():
		return context.Cause(x.r.Context())
	}
	h.servesGuest()
	if err := h.disk.writePiece(x.copy, name, p, x); err != nil {
		return err
	}
	x.moving()
	x.w.WriteHeader(http.StatusNoContent)
	return nil
}
