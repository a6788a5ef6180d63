package csi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// twoSnapshots returns the IDs of two snapshots of a new idle volume. In KiB, the first has data at
// 0-64 and 512-516. The second has 8-12 written, 12-16 discarded, 100-108 written and 512-516 discarded.
func (d *driver) twoSnapshots(store string) (older, newer string) {
	ctx, r := d.t.Context(), newRequest()
	r.Parameters["store"] = store
	d.gets(codes.OK)(d.CreateVolume(ctx, r))
	v := get(d.m.Open(ctx, r.GetName(), manage.GatewayOptions{}))(d.t)
	defer func() { d.gets(codes.OK)(nil, v.Close()) }()
	write := func(at, n int) { get(v.WriteAt(bytes.Repeat([]byte{byte(n)}, n<<10), int64(at)<<10))(d.t) }
	take := func() string {
		return get(d.CreateSnapshot(ctx, &spec.CreateSnapshotRequest{Name: newName(), SourceVolumeId: r.GetName()}))(d.t).GetSnapshot().GetSnapshotId()
	}
	write(0, 64)
	write(512, 4)
	older = take()
	write(8, 4)
	write(100, 8)
	d.gets(codes.OK)(nil, errors.Join(v.Discard(ctx, 12<<10, 4<<10), v.Discard(ctx, 512<<10, 4<<10)))
	return older, take()
}

// received returns the beginnings and the ends of the ranges in a stream, in KiB.
func received[M interface{ GetBlockMetadata() []*spec.BlockMetadata }](next func() (M, error)) (all []int64, _ error) {
	for {
		m, err := next()
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err != nil {
			return all, err
		}
		for _, b := range m.GetBlockMetadata() {
			all = append(all, b.GetByteOffset()>>10, (b.GetByteOffset()+b.GetSizeBytes())>>10)
		}
	}
}

func (d *driver) delta(base, target string, from int64) ([]int64, error) {
	r := &spec.GetMetadataDeltaRequest{BaseSnapshotId: base, TargetSnapshotId: target, StartingOffset: from << 10, MaxResults: 2}
	return received(get(d.GetMetadataDelta(d.t.Context(), r))(d.t).Recv)
}

// wantChanges checks the ranges of twoSnapshots.
func (d *driver) wantChanges(older, newer string) {
	d.t.Helper()
	for from, want := range map[int64][]int64{0: {8, 16, 100, 108, 512, 516}, 16: {100, 108, 512, 516}, 105: {104, 108, 512, 516}, 1024: nil} {
		if got, err := d.delta(older, newer, from); err != nil || !slices.Equal(got, want) {
			d.t.Errorf("the changes from %d KiB on are %v, %v; want %v", from, got, err, want)
		}
	}
	stream := get(d.GetMetadataAllocated(d.t.Context(), &spec.GetMetadataAllocatedRequest{SnapshotId: newer}))(d.t)
	if got, err := received(stream.Recv); err != nil || !slices.Equal(got, []int64{0, 12, 16, 64, 100, 108}) {
		d.t.Errorf("the allocated ranges are %v, %v", got, err)
	}
}

// readsStores lets a controller read changes itself, as the command does.
func readsStores(c *Controller) {
	c.Changes = func(ctx context.Context, id, older, newer string, from uint64, f func(off, n uint64) error) error {
		return c.Volumes.Changes(ctx, manage.SnapshotName{Volume: id, Snapshot: newer}, older, int64(from), func(off, n int64) error { return f(uint64(off), uint64(n)) })
	}
}

func TestChangedBlocksNeedOnlyTheAPI(t *testing.T) {
	t.Parallel()
	d := newDriver(t, optionsAt(t, onlyControlPlane(t)), readsStores)
	d.wantChanges(d.twoSnapshots("cluster://"))
}

// The API lists only the changes since an older snapshot.
func TestChangedBlocksOfAnyTwoSnapshots(t *testing.T) {
	t.Parallel()
	d := newDriver(t, optionsAt(t, api), readsStores)
	older, newer := d.twoSnapshots("cluster://")
	if got, err := d.delta(newer, older, 0); err != nil || !slices.Equal(got, []int64{8, 16, 100, 108, 512, 516}) {
		t.Errorf("the changes backwards are %v, %v", got, err)
	}
	if got, err := d.delta(newer, newer, 0); err != nil || len(got) > 0 {
		t.Errorf("a snapshot differs from itself in %v, %v", got, err)
	}
}

// The server waits some seconds for an agent that reaches the folder.
func TestChangedBlocksInAFolderThatNoAgentReaches(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for an agent")
	}
	t.Parallel()
	d := newDriver(t, optionsAt(t, api), readsStores)
	older, newer := d.twoSnapshots(t.TempDir())
	if got, err := d.delta(older, newer, 0); err != nil || !slices.Equal(got, []int64{8, 16, 100, 108, 512, 516}) {
		t.Errorf("the changes are %v, %v", got, err)
	}
}

// The first page ends within a range.
func TestChangedBlocksWhenTheSecondPageFails(t *testing.T) {
	t.Parallel()
	o := optionsAt(t, behind(t, func(w http.ResponseWriter, r *http.Request, forward http.Handler) {
		if r.URL.Query().Has("continue") && strings.HasSuffix(r.URL.Path, "/changes") {
			w.Header().Set("Content-Type", openapi.ProblemMediaType)
			w.WriteHeader(http.StatusConflict)
			_ = json.NewEncoder(w).Encode(openapi.Problem{Type: openapi.ProblemTransferFailed, Status: http.StatusConflict})
			return
		}
		if strings.HasSuffix(r.URL.Path, "/changes") {
			r.URL.RawQuery = strings.TrimPrefix(r.URL.RawQuery+"&limit=1", "&")
		}
		forward.ServeHTTP(w, r)
	}))
	d := newDriver(t, o, readsStores)
	older, newer := d.twoSnapshots("cluster://")
	d.wantChanges(older, newer)
	d.gets(codes.Unavailable)(newDriver(t, o).delta(older, newer, 0)) // a part must not look like the whole
}
