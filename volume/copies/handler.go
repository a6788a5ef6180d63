package copies

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"sync/atomic"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/gravenio/graven/internal/auth/grant"
	"github.com/gravenio/graven/internal/volumes/headroom"
	"github.com/gravenio/graven/volume/copies/scope"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
)

const (
	// maxPuts is how many objects are put at a time. Each takes less than 1 MiB of memory.
	maxPuts     = 16
	maxVerified = 1024 // grants
	// shownDamaged is how many damaged objects an answer names.
	shownDamaged = 4096
	// silence is how long a client may neither send nor take anything in the middle of a request.
	silence = 30 * time.Second
)

// handler serves a disk over HTTP.
type handler struct {
	disk        *Disk
	trust       Trust              // nil: all clients may do everything
	checkHolder func(string) error // nil: no certificate is revoked
	// verified has the claims of grants whose signature was verified, by digest.
	verified *lru.Cache[string, grant.StoreClaims]
	puts     chan struct{} // has an element for each PUT that runs
	pieces   chan struct{} // the same for pieces of stages
	guard    *scope.Guard
	firsts   *lru.Cache[format.ID, *peerPart] // the first parts of volumes whose clones read further parts
	fills    fillPace
	excerpts chan struct{} // has an element for each excerpt of a checkpoint that is being sent
	answers  *answerBuffers
	silence  time.Duration

	filling   chan struct{} // has an element for each PUT of a rebuild that runs
	begun     time.Time
	lastGuest atomic.Int64 // since begun; 0 for never
}

// Guarded returns the disk's HTTP interface for clients with store grants; see the package's description. The server needs a
// ReadHeaderTimeout and an IdleTimeout, but no ReadTimeout and no WriteTimeout: large objects may take long on a slow line.
func Guarded(d *Disk, t Trust) http.Handler { return GuardedWith(d, t, nil) }

// GuardedWith is Guarded, and also refuses each request for whose grant's holder checkHolder returns an error.
func GuardedWith(d *Disk, t Trust, checkHolder func(holder string) error) http.Handler {
	return newHandler(d, t, checkHolder, silence)
}

// Handler is Guarded without grants: each client that can connect may do everything.
func Handler(d *Disk) http.Handler { return newHandler(d, nil, nil, silence) }

func newHandler(d *Disk, trust Trust, checkHolder func(string) error, silence time.Duration) http.Handler {
	verified, err := lru.New[string, grant.StoreClaims](maxVerified)
	firsts, other := lru.New[format.ID, *peerPart](maxPeerVolumes)
	if err = errors.Join(err, other); err != nil {
		panic(err) // only for a size below 1
	}
	h := &handler{
		disk: d, trust: trust, checkHolder: checkHolder, verified: verified, puts: make(chan struct{}, maxPuts), pieces: make(chan struct{}, maxPieces),
		guard: scope.New(), firsts: firsts, excerpts: make(chan struct{}, maxExcerpts), silence: silence,
		filling: make(chan struct{}, maxFills), begun: time.Now(), answers: newAnswerBuffers(),
	}
	mux := http.NewServeMux()
	const object = "/v1/copies/{copy}/{volume}/{kind}/{number}"
	mux.Handle("GET "+object, h.object(h.get))
	mux.Handle("GET "+object+"/verify", h.object(h.verify))
	mux.Handle("PUT "+object, h.object(h.put))
	mux.Handle("POST "+object, h.object(h.build))
	mux.Handle("PATCH "+object, h.object(h.piece))
	mux.Handle("DELETE "+object, h.object(h.delete))
	mux.Handle("PUT /v1/copies/{copy}", h.serve(h.create))
	mux.Handle("GET /v1/copies/{copy}", h.copy(h.list))
	mux.Handle("GET /v1/copies/{copy}/reads", h.copy(h.line))
	mux.Handle("GET /v1/copies/{copy}/room", h.copy(h.room))
	mux.Handle("GET /v1/copies/{copy}/turn", h.copy(h.turn))
	mux.Handle("GET /v1/copies/{copy}/description", h.copy(h.description))
	return mux
}

// exchange is a request and its answer.
type exchange struct {
	w    http.ResponseWriter
	r    *http.Request
	h    *handler
	copy *volumeCopy // nil if there is none
	conn *http.ResponseController

	accepted string       // digest of a grant that the copy has to remember
	cluster  string       // that has issued it
	owners   grant.Owners // that this grant names, if it is for the copy's volume
	log      string       // ID of the volume's log, as the grant names it
	snapshot string       // ID of the snapshot to whose objects the grant is limited; "" for no limit
}

// serve returns a handler for requests to this disk.
func (h *handler) serve(do func(*exchange) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		x := &exchange{w: w, r: r, h: h, conn: http.NewResponseController(w)}
		err := x.isForThisDisk()
		if err == nil {
			err = do(x)
		}
		if x.copy != nil && errors.Is(err, objects.ErrNotExist) { // the object, or all of the copy
			if gone := x.copy.isThere(h.disk); gone != nil {
				err = gone
			}
		}
		if err != nil {
			x.moving()
			if r.Method == http.MethodPut || r.Method == http.MethodPatch {
				w.Header().Set("Connection", "close") // else the server waits for the object before it answers
			}
			refuse(w, err)
		}
	})
}

// DiskOf returns the ID of the disk for which a request is.
func DiskOf(r *http.Request) string { return r.Header.Get(headerDisk) }

func (x *exchange) isForThisDisk() error {
	if id := x.r.Header.Get(headerDisk); id != x.h.disk.marker.Disk {
		return fmt.Errorf("%w: this is disk %s, and the request's header %s names %.40q", ErrOtherDisk, x.h.disk.marker.Disk, headerDisk, id)
	}
	return nil
}

// copy returns a handler for requests that need a copy.
func (h *handler) copy(do func(*exchange) error) http.Handler {
	return h.serve(func(x *exchange) error {
		if err := x.admit(x.r.Method != http.MethodGet && x.r.Method != http.MethodHead); err != nil {
			return err
		}
		return do(x)
	})
}

// admit finds the request's copy, and checks that the client may use it.
func (x *exchange) admit(write bool) (err error) {
	if x.copy, err = x.h.disk.find(x.r.PathValue("copy")); err != nil {
		return err
	}
	x.accepted = ""
	if err := x.permit(write); err != nil {
		return err
	}
	x.remember()
	return nil
}

func (h *handler) create(x *exchange) error {
	id := x.r.PathValue("copy")
	x.copy, _ = h.disk.find(id) // it has accepted the grant, perhaps
	if err := x.permit(true); err != nil {
		return err
	}
	if err := h.disk.Create(id, x.r.URL.Query().Get("volume")); err != nil {
		return err
	}
	x.copy, _ = h.disk.find(id)
	x.remember()
	x.moving()
	x.w.WriteHeader(http.StatusNoContent)
	return nil
}

// moving gives the client time for what comes next.
func (x *exchange) moving() {
	until := time.Now().Add(x.h.silence)
	_ = errors.Join(x.conn.SetReadDeadline(until), x.conn.SetWriteDeadline(until)) // fails if the connection has ended
}

// object returns a handler for requests that name an object.
func (h *handler) object(serve func(*exchange, format.Name) error) http.Handler {
	return h.copy(func(x *exchange) error {
		text := x.r.PathValue("volume") + "/" + x.r.PathValue("kind") + "/" + x.r.PathValue("number")
		name, ok := format.ParseName(text)
		if !ok {
			return fmt.Errorf("%w: %.120q is not the name of an object", ErrRequest, text)
		}
		if name.Volume != x.copy.volume {
			return fmt.Errorf("%w: copy %s is one of volume %s, not of %s", ErrRequest, x.copy.id, x.copy.volume, name.Volume)
		}
		return serve(x, name)
	})
}

func (h *handler) put(x *exchange, name format.Name) error {
	size := x.r.ContentLength
	if size < 0 || size > MaxObject {
		return fmt.Errorf("%w: a PUT needs a Content-Length of at most %d", ErrRequest, MaxObject)
	}
	var body io.Reader = x
	if rate := x.r.Header.Get(headerFill); rate != "" {
		select {
		case h.filling <- struct{}{}:
			defer func() { <-h.filling }()
		default:
			return fmt.Errorf("%w: it stores %d objects of rebuilds", ErrBusy, maxFills)
		}
		if err := h.fills.giveWay(x.r.Context(), h.isInUse()); err != nil {
			return err
		}
		if err := h.fills.admit(rate, size); err != nil {
			return err
		}
		timed := h.fills.timed(x)
		defer timed.close()
		body = timed
	}
	return h.storing(x, name, func() error { return h.disk.put(x.copy, name, size, body, x.class()) })
}

// storing calls f, which stores an object, if not too many are being stored, and answers.
func (h *handler) storing(x *exchange, name format.Name, f func() error) error {
	select {
	case h.puts <- struct{}{}:
		defer func() { <-h.puts }()
	default:
		return fmt.Errorf("%w: it stores %d objects", ErrBusy, maxPuts)
	}
	if x.r.Header.Get(headerFill) == "" && x.class() != reserve.Background {
		h.servesGuest()
		if name.Kind == format.KindSegment { // other objects may be those of a collection
			h.disk.turns.NoteGuest()
		}
	}
	if err := f(); err != nil {
		return err
	}
	if x.r.Header.Get(headerStream) != "" { // short objects and the ends of others went through the cache
		h.disk.folder.DropCache(path.Join(x.copy.dir(), name.String()))
	}
	x.moving()
	x.w.WriteHeader(http.StatusNoContent)
	return nil
}

// Read reads the request's body.
func (x *exchange) Read(p []byte) (int, error) {
	x.moving()
	n, err := x.r.Body.Read(p)
	if errors.Is(err, io.EOF) {
		_ = x.conn.SetReadDeadline(time.Time{}) // the server reads on, to notice when the client has gone
	}
	return n, err
}

func (h *handler) delete(x *exchange, name format.Name) error {
	if err := h.disk.delete(x.copy, name); err != nil {
		return err
	}
	x.moving()
	x.w.WriteHeader(http.StatusNoContent)
	return nil
}

func (h *handler) get(x *exchange, name format.Name) error {
	size, err := h.length(x, name)
	if err != nil {
		return err
	}
	if x.snapshot != "" {
		return h.getLimited(x, name, size)
	}
	return x.sendObject(name, size)
}

func (x *exchange) sendObject(name format.Name, size int64) error {
	return x.send(size, func(p []byte, off int64) error { return x.h.disk.read(x.copy, name, off, p) })
}

// send answers with the part of so many bytes that the request names.
func (x *exchange) send(size int64, read func(p []byte, off int64) error) error {
	header := x.r.Header.Get("Range")
	part, err := parseRange(header, size)
	if err != nil {
		return err
	}
	buf := make([]byte, min(part.n, buffer))
	for begun := false; part.n > 0 || !begun; begun = true {
		p := buf[:min(part.n, buffer)]
		if err := read(p, part.off); err != nil && begun {
			panic(http.ErrAbortHandler) // the client asks for the rest, and gets the error as an answer
		} else if err != nil {
			return err
		}
		if !begun {
			x.w.Header().Set("Content-Type", "application/octet-stream")
			x.w.Header().Set("Content-Length", fmt.Sprint(part.n))
			if header != "" && part.n > 0 {
				x.w.Header().Set("Content-Range", part.contentRange(size))
				x.w.WriteHeader(http.StatusPartialContent)
			}
		}
		x.moving()
		if _, err := x.w.Write(p); err != nil {
			return nil //nolint:nilerr // the client has gone
		}
		part.off, part.n = part.off+int64(len(p)), part.n-int64(len(p))
	}
	return nil
}

// room is the answer to a question for free space.
type room struct {
	Free    uint64   `json:"free"`
	Size    uint64   `json:"size"`
	Damaged []string `json:"damaged,omitempty"` // the first ones
	Doubts  string   `json:"doubts,omitempty"`  // see Health

	ForGuests uint64 `json:"for_guests,omitempty"`
	InUse     bool   `json:"in_use,omitempty"`
	Tight     bool   `json:"tight,omitempty"`
}

func (h *handler) room(x *exchange) error {
	if err := x.copy.isThere(h.disk); err != nil {
		return err
	}
	if x.r.Header.Get(headerGuests) != "" {
		h.servesGuest()
		h.disk.turns.NoteGuest()
	}
	s := h.disk.Status()
	if s.Err != nil {
		return s.Err
	}
	r := room{Free: s.Free, Size: s.Size, ForGuests: h.disk.forGuests(s.Used, s.Free), InUse: h.isInUse()}
	r.Tight = headroom.IsTight(s.Used, s.Free)
	if x.snapshot == "" {
		r.Damaged, r.Doubts = h.disk.damagedOf(x.copy, shownDamaged), h.disk.doubtsOf(x.copy)
	}
	return x.answer(r)
}

// answer sends a value as JSON.
func (x *exchange) answer(v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	x.moving()
	x.w.Header().Set("Content-Type", "application/json")
	_, _ = x.w.Write(b) // fails if the client has gone
	return nil
}
