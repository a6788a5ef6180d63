package copies

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/gravenio/graven/volume/objects"
)

// Headers of the protocol.
const (
	headerStream = "Graven-Stream" // of a request that stores an object: see objects.InStream
	headerDisk   = "Graven-Disk"   // of a request: the disk for which it is meant
	headerVolume = "Graven-Volume" // of the answer that opens a read line: the volume whose objects the copy has
	headerError  = "Graven-Error"  // of an answer: which kind of error it is
)

// Errors of a Client, besides those of [objects.Store] and of [Disk]; test with errors.Is.
var (
	// ErrOtherDisk: another disk is at this address. It was replaced, so the copy is lost.
	ErrOtherDisk = errors.New("the agent has another disk")
	// ErrRights: the grant does not allow the request, or there is none.
	ErrRights = errors.New("the store grant does not allow this")
	// ErrRequest: the request makes no sense, such as one for an object of another volume.
	ErrRequest = errors.New("wrong request")
	// ErrRecipe: the agent can't take the blocks of a segment from a replica of the volume's log. It needs the bytes.
	ErrRecipe = errors.New("the segment can't be built from the log here")
)

// answers says how each kind of error is answered, and what a client makes of that. A status can also come from a proxy, or from a server of
// another kind, so only the code counts. The first row that fits is used. Read-only.
var answers = []struct {
	err    error
	status int
	code   string
}{
	{ErrOtherDisk, http.StatusMisdirectedRequest, "other-disk"},
	{ErrNoCopy, http.StatusMisdirectedRequest, "no-copy"},
	{ErrRights, http.StatusForbidden, "rights"},
	{ErrRequest, http.StatusBadRequest, "request"},
	{ErrRecipe, http.StatusConflict, "recipe"}, // also if the bytes are damaged that the replica has
	{ErrDamaged, http.StatusUnprocessableEntity, "damaged"},
	{ErrConflict, http.StatusConflict, "conflict"},
	{ErrBusy, http.StatusServiceUnavailable, "busy"},
	{objects.ErrNotExist, http.StatusNotFound, "no-object"},
	{objects.ErrShort, http.StatusRequestedRangeNotSatisfiable, "short"},
	{objects.ErrUnreadable, http.StatusInternalServerError, "unreadable"},
	{objects.ErrRefused, http.StatusInternalServerError, "refused"},
	{ErrTooMany, http.StatusInsufficientStorage, "too-many"},
	{objects.ErrFull, http.StatusInsufficientStorage, "full"},
}

// refuse answers with an error.
func refuse(w http.ResponseWriter, err error) {
	status := http.StatusInternalServerError
	for _, a := range answers {
		if errors.Is(err, a.err) {
			w.Header().Set(headerError, a.code)
			status = a.status
			break
		}
	}
	http.Error(w, err.Error(), status)
}

// maxRefusal is how many bytes of a refusal are read.
const maxRefusal = 4 << 10

// refusal returns the error that an answer has.
func refusal(r *http.Response) error {
	text, _ := io.ReadAll(io.LimitReader(r.Body, maxRefusal)) // what has come says enough
	code := r.Header.Get(headerError)
	for _, a := range answers {
		if a.code == code {
			return &remoteError{kind: a.err, text: strings.TrimSpace(string(text))}
		}
	}
	return fmt.Errorf("HTTP status %s: %q", r.Status, text)
}

// remoteError is an error of one kind, in the words of the agent, which names the kind itself.
type remoteError struct {
	kind error
	text string
}

func (e *remoteError) Error() string { return e.text }
func (e *remoteError) Unwrap() error { return e.kind }

// RequestError is the failure of a request of a [Client].
type RequestError struct {
	Request string // names the copy and the object
	Err     error
}

// Error returns the request and the cause.
func (e *RequestError) Error() string { return e.Request + ": " + e.Err.Error() }

// Unwrap returns the cause.
func (e *RequestError) Unwrap() error { return e.Err }
