package copies

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strconv"
	"time"
)

// headerGuests says that a guest is using the request's volume. The agent does not see the reads of its own host.
const headerGuests = "Graven-Guests"

// turn is the answer to a report of background work.
type turn struct {
	PauseMillis int64 `json:"pause_ms"`
}

// turn lets a client's background work take turns with all other such work on the disk. A copy has one place in the
// queue, so no client can fill the queue by asking again and again.
func (h *handler) turn(x *exchange) error {
	millis, err := strconv.ParseUint(x.r.URL.Query().Get("took_ms"), 10, 31)
	if err != nil {
		return fmt.Errorf("%w: took_ms must be a number of milliseconds", ErrRequest)
	}
	d := h.disk
	d.mu.Lock()
	if !x.copy.resumes.After(time.Now()) {
		x.copy.resumes = d.turns.Turn(time.Duration(millis) * time.Millisecond)
	}
	pause := max(0, time.Until(x.copy.resumes))
	d.mu.Unlock()
	return x.answer(turn{(pause + time.Millisecond - 1).Milliseconds()})
}

// Turn tells the disk how long a collection or a backup has worked, and returns how long that work should pause for
// the disk's guests.
func (c *Client) Turn(ctx context.Context, took time.Duration) (time.Duration, error) {
	b, err := c.json(ctx, "/turn", url.Values{"took_ms": {strconv.FormatInt(took.Milliseconds(), 10)}}, maxAnswer)
	if err != nil {
		return 0, err
	}
	var t turn
	if err := json.Unmarshal(b, &t); err != nil {
		return 0, fmt.Errorf("copy %s: read the pause: %w", c.copy, err)
	}
	return time.Duration(t.PauseMillis) * time.Millisecond, nil
}
