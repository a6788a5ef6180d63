package server

import (
	"bufio"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/network/transfer"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

const (
	defaultExtents = 10000
	maxExtentBytes = 128 // of an extent in JSON
	extentUnit     = 4096
)

// downloading returns the handler of a download.
func (s *Server) downloading(send func(context.Context, http.ResponseWriter, *http.Request) error) http.HandlerFunc {
	return s.unhurried(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := s.whileRunning(r.Context())
		defer cancel()
		err := send(ctx, w, r)
		if err == nil {
			return
		}
		started := responseStarted(w)
		if s.fail(w, r, err); started {
			if r.Context().Err() == nil {
				s.o.Logger.Warn("a download has failed", "path", r.URL.Path, "request_id", infoOf(r).id, "error", err)
			}
			panic(http.ErrAbortHandler) // else the client would take a part of a diff for the whole
		}
	})
}

// sendSnapshot answers the operation downloadSnapshot.
func (s *Server) sendSnapshot(ctx context.Context, w http.ResponseWriter, r *http.Request) error {
	info, query := infoOf(r), r.URL.Query()
	isDiff := query.Get("format") == string(openapi.ContentDiff)
	for _, name := range []string{"since", "checked"} {
		if query.Has(name) && !isDiff {
			return invalid(name, "needs format=diff: a raw image has the whole disk, and no checksum")
		}
	}
	if isDiff && !r.ProtoAtLeast(1, 1) {
		return invalid("format", "diff needs HTTP/1.1, because %s can't tell a broken download from a whole download; in nginx, set proxy_http_version 1.1", r.Proto)
	}
	want, found, err := s.findContent(ctx, info.params["volume"], info.params["snapshot"], query.Get("since"))
	if err != nil {
		return err
	}
	header := http.Header{"Cache-Control": {"no-store"}}
	status, err := checkConditions(r, found, isDiff, header)
	if err != nil {
		return err
	}
	if status == http.StatusNotModified {
		maps.Copy(w.Header(), header)
		w.WriteHeader(status)
		return nil
	}
	header.Set("Content-Type", "application/octet-stream")
	header.Set("X-Accel-Buffering", "no")
	if size := found.SizeBytes; isDiff {
		want.Kind, want.Checked = transfer.Diff, !query.Has("checked") || isTrue(query.Get("checked"))
	} else if status, err = chooseRange(r, &want, size, header); err != nil {
		w.Header().Set("Content-Range", fmt.Sprintf("bytes */%d", size))
		return err
	}
	var d *download
	if !info.headOnly {
		if d, err = s.beginDownload(ctx, want); err != nil {
			return err
		}
		defer d.stream.Close()
	}
	maps.Copy(w.Header(), header)
	if w.WriteHeader(status); d == nil {
		return nil
	}
	return s.relay(ctx, w, d)
}

// checkConditions returns 200 or 304 for a download, and adds the snapshot's validators to the answer's
// header. A diff has no ETag, because another release may send other bytes for the same changes.
func checkConditions(r *http.Request, of *store.Snapshot, isDiff bool, h http.Header) (status int, _ error) {
	v := &validators{modified: of.CreatedAt}
	if now := time.Now(); v.modified.After(now) { // the gateway's clock is ahead
		v.modified = now
	}
	if h.Set("Last-Modified", v.modified.UTC().Format(http.TimeFormat)); !isDiff {
		v.etag = `"` + of.SnapshotID + `"`
		h.Set("ETag", v.etag)
	}
	c, _ := conditionsOf(r) // a download changes nothing, so a malformed list may simply not match
	if status = c.evaluate(v); status == http.StatusPreconditionFailed {
		return 0, fmt.Errorf("snapshot %s does not meet the request's conditions: %w", of.Name, store.ErrPrecondition)
	}
	return status, nil
}

// isTrue reads a boolean parameter that has been validated.
func isTrue(text string) bool {
	is, _ := strconv.ParseBool(text)
	return is
}

// findContent checks the caller's rights. It returns a request with the IDs of a snapshot and of an
// older snapshot, unless since is "", and the snapshot.
func (s *Server) findContent(ctx context.Context, volume, snapshot, since string) (want transfer.Request, _ *store.Snapshot, _ error) {
	before, _ := s.store.View().Volume(volume) // first, because a client reports the list before it reconciles
	id, all, err := s.store.ReadableSnapshots(ctx, volume)
	if err != nil {
		return want, nil, err
	}
	at, older := snapshotIndex(all, snapshot), snapshotIndex(all, since)
	switch {
	case before.Unreconciled && (at < 0 || since != "" && older < 0):
		return want, nil, fmt.Errorf("etcd was restored, so the snapshots of volume %s are not known yet: "+
			"run `graven volume reconcile %[1]s`, and repeat the request: %w", before.Name, store.ErrConflict)
	case at < 0:
		return want, nil, &notFoundError{"snapshot", volume + "@" + snapshot}
	case since == "":
	case older < 0:
		return want, nil, &notFoundError{"snapshot", volume + "@" + since}
	case older >= at:
		return want, nil, invalid("since", "must name a snapshot that is older than %s, not %s", snapshot, since)
	default:
		want.SinceID = all[older].SnapshotID
	}
	want.VolumeID, want.SnapshotID = id, all[at].SnapshotID
	return want, &all[at], nil
}

// chooseRange completes the request for a raw image and the answer's header, and returns the answer's status.
// A date in If-Range never matches: a name can belong to two snapshots within one second.
func chooseRange(r *http.Request, want *transfer.Request, size int64, h http.Header) (status int, _ error) {
	etag := h.Get("ETag")
	status, want.Kind, want.Length = http.StatusOK, transfer.Raw, size
	first, last, ok := parseRange(r.Header.Get("Range"), size)
	if ok && cmp.Or(r.Header.Get("If-Range"), etag) == etag {
		if first >= size {
			return 0, contentErrorf(openapi.ProblemRangeNotSatisfiable, "the range begins at byte %d, and the snapshot has %d bytes", first, size)
		}
		status, want.Offset, want.Length = http.StatusPartialContent, first, last-first+1
		h.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", first, last, size))
	}
	h.Set("Accept-Ranges", "bytes")
	h.Set("Content-Length", strconv.FormatInt(want.Length, 10))
	return status, nil
}

// parseRange reads a header with one range (RFC 9110, section 14.1.2). first may be beyond the size.
func parseRange(header string, size int64) (first, last int64, ok bool) {
	text, isBytes := strings.CutPrefix(strings.ToLower(header), "bytes=")
	from, to, hasDash := strings.Cut(strings.TrimSpace(text), "-")
	number := func(digits string) (int64, bool) {
		n, err := strconv.ParseUint(digits, 10, 63)
		return int64(n), err == nil || errors.Is(err, strconv.ErrRange)
	}
	first, hasFirst := number(from)
	last, hasLast := number(to)
	switch {
	case !isBytes || !hasDash:
		return 0, 0, false
	case from == "":
		return max(0, size-last), size - 1, hasLast
	case to == "":
		return first, size - 1, hasFirst
	}
	return first, min(last, size-1), hasFirst && hasLast && first <= last
}

// download is a transfer whose owner has begun to send.
type download struct {
	stream *transfer.Stream
	data   *bufio.Reader
	owner  string
	what   string
}

// beginDownload finds an owner that can read the snapshot. After a failure it tries another owner,
// since a folder may not be mounted, or a port be closed, on only one host.
func (s *Server) beginDownload(ctx context.Context, want transfer.Request) (*download, error) {
	keys, err := s.keysForDownload(ctx, want.VolumeID)
	if err != nil {
		return nil, err
	}
	want.DataKeys = keys
	t, brief := store.Transfer{VolumeID: want.VolumeID, Target: want.Target}, s.o.GatewayTimeout/4
	var failed error
	for end, patience := time.Now().Add(s.o.GatewayTimeout), brief; ; {
		offered, withdraw := context.WithTimeout(ctx, patience)
		stream, owner, err := s.connectOwner(ctx, offered, t)
		if withdraw(); stream != nil {
			d := &download{stream, bufio.NewReader(stream), owner.Name, "the snapshot"}
			if want.Target != "" {
				d.what = "the backups"
			}
			if err = d.begin(want); err == nil {
				return d, nil
			}
		}
		switch kind := typeOf(err); {
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case err == nil && !t.Urgent:
			patience = time.Until(end)
		case err == nil:
			return nil, cmp.Or(failed, s.noOwner(t))
		case kind != openapi.ProblemTransferFailed && kind != openapi.ProblemStoreUnreachable, time.Now().After(end):
			return nil, err
		default:
			failed, patience, t.Skip = err, brief, append(t.Skip, owner.Name)
		}
		t.Urgent = true
	}
}

// begin waits for the first bytes, so that most failures can still be answered with a problem.
func (d *download) begin(want transfer.Request) error {
	err := d.stream.Ask(want)
	if err == nil {
		_, err = d.data.Peek(1)
	}
	if err != nil {
		d.stream.Close()
		return d.failure(err)
	}
	return nil
}

func (d *download) failure(err error) error {
	t := openapi.ProblemTransferFailed
	if f, ok := errors.AsType[*transfer.Failure](err); ok {
		if named := openapi.ProblemType(f.Type); named == openapi.ProblemNotFound || named == openapi.ProblemVolumeDamaged {
			t = named
		}
	}
	return contentErrorf(t, "%s can't read %s: %v", d.owner, d.what, err)
}

func (s *Server) noOwner(t store.Transfer) error {
	if t.Target != "" {
		return contentErrorf(openapi.ProblemStoreUnreachable,
			"no agent with the target %s was free within %v: retry later", t.Target, s.o.GatewayTimeout)
	}
	remedy := s.agentRemedy(t.VolumeID, "", "start an agent that has a copy of the volume")
	return contentErrorf(openapi.ProblemStoreUnreachable,
		"no agent or gateway has taken the download within %v: %s, or serve the volume; if many downloads run, retry later", s.o.GatewayTimeout, remedy)
}

// relay copies a download to the client. Each write has its own timeout.
func (s *Server) relay(ctx context.Context, w http.ResponseWriter, d *download) error {
	c := http.NewResponseController(w) // ResponseWriters in tests may lack deadlines.
	defer interrupt(ctx, c.SetWriteDeadline)()
	for p := make([]byte, transfer.BufferSize); ; {
		n, err := d.data.Read(p)
		if _ = c.SetWriteDeadline(time.Now().Add(s.o.WriteTimeout)); ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if _, err := w.Write(p[:n]); err != nil {
			return fmt.Errorf("send to the client: %w", err)
		}
		_ = c.SetWriteDeadline(time.Time{}) // HTTP/2 would also apply it while the owner is slow
		switch {
		case errors.Is(err, io.EOF):
			_ = c.SetWriteDeadline(time.Now().Add(s.o.WriteTimeout))
			return nil
		case err != nil:
			return d.failure(err)
		}
	}
}

// interrupt lets a deadline pass when ctx ends. The handler must call stop before it returns.
func interrupt(ctx context.Context, setDeadline func(time.Time) error) (stop func()) {
	done := make(chan struct{})
	cancel := context.AfterFunc(ctx, func() {
		defer close(done)
		_ = setDeadline(time.Now())
	})
	return func() {
		if !cancel() {
			<-done
		}
	}
}

// ListSnapshotChanges implements api.StrictServerInterface.
func (s *Server) ListSnapshotChanges(
	ctx context.Context, r api.ListSnapshotChangesRequestObject,
) (api.ListSnapshotChangesResponseObject, error) {
	ctx, cancel := s.whileRunning(ctx)
	defer cancel()
	want, found, err := s.findContent(ctx, r.Volume, r.Snapshot, deref(r.Params.Since))
	if err != nil {
		return nil, err
	}
	size := found.SizeBytes
	// A page names its snapshots, because a name may belong to another snapshot by the next page.
	of := want.SnapshotID + want.SinceID + "@"
	if page, _, err := pageStart(nil, r.Params.Continue); err != nil {
		return nil, err
	} else if page != "" {
		digits, same := strings.CutPrefix(page, of)
		want.Offset, err = strconv.ParseInt(digits, 10, 64)
		if !same || err != nil || want.Offset < 0 || want.Offset >= size || want.Offset%extentUnit != 0 {
			return nil, invalid("continue", "must be the value of continue in the previous page of the same snapshots")
		}
	}
	want.Kind, want.Limit = transfer.Changes, int(cmp.Or(deref(r.Params.Limit), defaultExtents))
	d, err := s.beginDownload(ctx, want)
	if err != nil {
		return nil, err
	}
	defer d.stream.Close()
	var list openapi.ExtentList
	if err := json.NewDecoder(io.LimitReader(d.data, int64(want.Limit+2)*maxExtentBytes)).Decode(&list); err != nil {
		return nil, d.failure(err)
	}
	if len(list.Items) > want.Limit {
		list.Continue = base64.RawURLEncoding.EncodeToString(strconv.AppendInt([]byte(of), list.Items[want.Limit].OffsetBytes, 10))
		list.Items = list.Items[:want.Limit]
	}
	return api.ListSnapshotChanges200JSONResponse(list), nil
}
