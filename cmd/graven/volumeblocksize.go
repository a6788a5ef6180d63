package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/openapi"
)

// formerBlockSize is the logical block size of every attached disk in releases whose servers don't name one.
const formerBlockSize = 4096

// blockSize is the flag --block-size; 0 if it is not given.
type blockSize int32

func (b *blockSize) Type() string { return "BYTES" }

func (b *blockSize) String() string { return fmt.Sprint(int32(*b)) }

func (b *blockSize) Set(text string) error {
	n, err := parseSize(text)
	if err != nil || n != 512 && n != 4096 {
		return errors.New("must be 512 or 4096")
	}
	*b = blockSize(n)
	return nil
}

// optional lets an older server create a volume with the only block size that it has.
func (b *blockSize) optional(ctx context.Context) context.Context {
	if *b == formerBlockSize {
		return apiclient.Optional(ctx, "block_size_bytes")
	}
	return ctx
}

func blockSizeOf(v *openapi.Volume) int32 { return cmp.Or(v.BlockSizeBytes, formerBlockSize) }

func setBlockSize(ctx context.Context, api *openapi.ClientWithResponses, v *openapi.Volume, to blockSize) error {
	if v.BlockSizeBytes == 0 {
		return withHint(errors.New("the API server is too old for --block-size"), "upgrade all API servers")
	}
	if v.BlockSizeBytes == int32(to) {
		return nil
	}
	if err := mayRewrite(v, ""); err != nil {
		return err
	}
	if _, err := checked(api.ResizeVolumeWithResponse(ctx, v.VolumeID, openapi.ResizeVolumeRequest{BlockSizeBytes: int32(to)})); err != nil {
		return volumeHint(err)
	}
	v.BlockSizeBytes = int32(to)
	return nil
}

// noteBlockSize tells the keepers of this host's disks the block size. If an older server has answered, they keep the one that they know.
func (g *gateway) noteBlockSize(v *openapi.Volume) error {
	if v.BlockSizeBytes == 0 || v.BlockSizeBytes == g.lock.left(v.VolumeID).BlockSize {
		return nil
	}
	return g.lock.record(v.VolumeID, func(r *gatewayRecord) { r.BlockSize = v.BlockSizeBytes })
}
