package notify

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

const (
	// orphanedAfter is how long a record must stay unchanged before it shows that no server has its destination.
	orphanedAfter = 2 * time.Minute
	// testTime is less than a client waits for the answer.
	testTime = 8 * time.Second
)

// Options connect a Notifier to its server.
type Options struct {
	Folder Folder
	// State is the folder in which the server remembers what it has told about etcd; default Folder.
	State   string
	Records Records
	// Incidents returns the present incidents, the most serious first.
	Incidents func() []Incident
	// Undecided, unless nil, returns the kinds of alarms whose absence proves nothing yet, as after the server's start.
	Undecided func() []openapi.AlarmKind
	Origin    func() Origin
	Logger    *slog.Logger
}

// Notifier sends an API server's notifications.
type Notifier struct {
	o    Options
	id   string // of this process
	send func(*Destination, context.Context, *message, Origin, time.Duration) error

	mu       sync.Mutex
	still    map[string]*stillness // by the names of the destinations
	silences Silences
	alertIDs map[string]string     // see alertIDsIn
	known    []openapi.Destination // as of the last look
}

// New starts nothing.
func New(o Options) *Notifier {
	o.State = cmp.Or(o.State, string(o.Folder))
	return &Notifier{
		o: o, id: rand.Text(), send: (*Destination).send,
		still: map[string]*stillness{}, alertIDs: map[string]string{},
	}
}

// running is a sender's goroutine.
type running struct {
	*sender
	end  context.CancelCauseFunc
	done chan struct{}
}

// Run follows the folder, and sends messages until ctx ends.
func (n *Notifier) Run(ctx context.Context) {
	senders := map[string]running{}
	var cleanups sync.WaitGroup
	defer cleanups.Wait()
	for ctx.Err() == nil {
		_, _, _ = n.List(ctx) // without etcd, the last silences stay in force
		for _, s := range n.followFolder(ctx, senders) {
			cleanups.Go(func() {
				_ = wait.Sleep(ctx, takeOverAfter) // a server that stops deletes it at once
				s.deleteRecord(ctx, s.destination.Load())
			})
		}
		_ = wait.Sleep(ctx, lookEvery)
	}
	for _, r := range senders {
		<-r.done
	}
}

// followFolder starts and ends senders. A sender whose file can't be read keeps its last settings. It returns the
// senders that have handed on a removed destination.
func (n *Notifier) followFolder(ctx context.Context, senders map[string]running) (handedOn []*sender) {
	names, err := n.o.Folder.Names()
	if err != nil {
		return nil
	}
	names = names[:min(len(names), MaxDestinations)]
	for name, r := range senders {
		if !slices.Contains(names, name) {
			r.end(errRemoved)
			<-r.done
			delete(senders, name)
			if r.isHandedOn {
				handedOn = append(handedOn, r.sender)
			}
		}
	}
	for _, name := range names {
		d, err := n.o.Folder.Read(name)
		if r, ok := senders[name]; err == nil && ok && !reflect.DeepEqual(d, r.destination.Load()) {
			r.destination.Store(d)
		} else if err == nil && !ok {
			senders[name] = n.start(ctx, d)
		}
	}
	return handedOn
}

func (n *Notifier) start(ctx context.Context, d *Destination) running {
	r := running{sender: &sender{Notifier: n}, done: make(chan struct{})}
	r.file = ownFile{folder: n.o.State, destination: d.Name, server: n.id}
	r.destination.Store(d)
	ctx, r.end = context.WithCancelCause(ctx)
	go func() {
		defer close(r.done)
		r.run(ctx)
	}()
	return r
}

// List returns the destinations that this server or a record has, sorted by name, and the present silences.
func (n *Notifier) List(ctx context.Context) ([]openapi.Destination, Silences, error) {
	entries, err := n.o.Records.Read(ctx, "")
	found := n.inFolder()
	n.mu.Lock()
	defer n.mu.Unlock()
	if err != nil {
		clear(n.still)
		return nil, nil, err
	}
	now := time.Now()
	maps.DeleteFunc(n.still, func(name string, _ *stillness) bool {
		return entries[destinationKeys+name].Revision == 0
	})
	for key, e := range entries {
		if name, ok := strings.CutPrefix(key, destinationKeys); ok {
			found[name] = n.describe(name, e, found[name].Error, now)
		}
	}
	n.silences, n.alertIDs = silencesIn(entries), alertIDsIn(entries)
	maps.DeleteFunc(n.silences, func(_ string, until time.Time) bool { return !now.Before(until) })
	n.known = slices.SortedFunc(maps.Values(found), func(a, b openapi.Destination) int {
		return strings.Compare(a.Name, b.Name)
	})
	return n.known, n.silences, nil
}

// inFolder describes this server's files.
func (n *Notifier) inFolder() map[string]openapi.Destination {
	found := map[string]openapi.Destination{}
	names, err := n.o.Folder.Names()
	if err != nil {
		found["*"] = openapi.Destination{Name: "*", Error: "this API server can't list them: " + err.Error()}
	}
	for i, name := range names {
		shown := openapi.Destination{Name: name}
		switch d, err := n.o.Folder.Read(name); {
		case errors.Is(err, fs.ErrNotExist):
			continue
		case err != nil:
			shown.Error = "this API server can't use its file: " + words.OneLine(err.Error())
		case i >= MaxDestinations:
			shown.Error = fmt.Sprintf("an API server uses only %d destinations: remove some", MaxDestinations)
		default:
			shown.Kind, shown.Host, shown.Severity = string(d.Kind), d.Host(), string(d.Severity)
		}
		found[name] = shown
	}
	return found
}

// describe returns a destination as its record has it. The lock is held.
func (n *Notifier) describe(name string, e Entry, fileError string, now time.Time) openapi.Destination {
	r := decodeRecord(e)
	d := openapi.Destination{
		Name: name, Kind: string(r.Kind), Host: r.Host, Severity: string(r.Severity), Sender: r.Sender,
		OpenIncidents: len(told(r.Notices)), WaitingMessages: len(r.Waiting), Error: r.Error,
	}
	if !r.Delivered.IsZero() {
		d.DeliveredAt = &r.Delivered
	}
	if !r.FailingSince.IsZero() {
		d.FailingSince = &r.FailingSince
	}
	if n.still[name] == nil {
		n.still[name] = &stillness{}
	}
	if n.still[name].see(e.Revision, now) >= orphanedAfter {
		d.Sender, d.Error = "", "no running API server sends to it; the last one was "+r.Sender
	}
	if fileError != "" {
		d.Error = fileError
	}
	return d
}

// Failing returns the destinations that had an error at the last look. It does not wait.
func (n *Notifier) Failing() []openapi.Destination {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(n.known), func(d openapi.Destination) bool { return d.Error == "" })
}

// Unusable returns the destinations whose files this server can't use, sorted by name.
func (n *Notifier) Unusable() (all []openapi.Destination) {
	found := n.inFolder()
	for _, name := range slices.Sorted(maps.Keys(found)) {
		if found[name].Error != "" {
			all = append(all, found[name])
		}
	}
	return all
}

// outlook returns what a destination's tracker sees of the incidents, and of the records at the last look.
func (n *Notifier) outlook(d *Destination, all []Incident, keep func(*Incident) bool) *outlook {
	kept := slices.DeleteFunc(slices.Clone(all), func(in Incident) bool { return !keep(&in) })
	var undecided []openapi.AlarmKind
	if n.o.Undecided != nil {
		undecided = n.o.Undecided()
	}

	n.mu.Lock()
	defer n.mu.Unlock()
	o := &outlook{now: time.Now(), incidents: kept, delay: d.Delay, severity: d.Severity, silences: n.silences}
	o.undecided = undecided
	if d.Kind == Alertmanager { // those of a cluster know by its labels that they have the same alert
		o.commonIDs = n.alertIDs
	}
	return o
}

// Silence withholds the messages about new incidents of a kind, or of AllKinds, until a time. The zero time ends that.
func (n *Notifier) Silence(ctx context.Context, kind string, until time.Time) error {
	var value []byte
	if !until.IsZero() {
		value, _ = json.Marshal(silence{until}) // plain types
	}
	return n.replace(ctx, silenceKeys+kind, value)
}

// Forget deletes a destination's record. A server that still has the destination's file writes it again.
func (n *Notifier) Forget(ctx context.Context, name string) error {
	return n.replace(ctx, destinationKeys+name, nil)
}

func (n *Notifier) replace(ctx context.Context, key string, value []byte) error {
	if _, err := n.o.Records.Swap(ctx, key, value, -1); err != nil {
		return err
	}
	_, _, _ = n.List(ctx) // or else the next look learns of the change
	return nil
}

// Test sends a message from this server. The error is fs.ErrNotExist if the server lacks the destination.
func (n *Notifier) Test(ctx context.Context, name string) error {
	d, err := n.o.Folder.Read(name)
	if err != nil {
		return err
	}
	m := testMessage(strings.ToLower(rand.Text()[:12]), time.Now().UTC())
	ctx, cancel := context.WithTimeout(ctx, testTime)
	defer cancel()
	err = n.send(d, ctx, &m, n.o.Origin(), testTime)
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("%w; it may only be slow: a real message waits for a minute", err)
	}
	return err
}
