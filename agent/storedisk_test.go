package agent

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/auth/grant"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/copies"
)

// desk is where the control plane receives reports of store disks.
type desk struct {
	mu      sync.Mutex
	last    openapi.ReportStoreRequest
	inDir   map[string]openapi.ReportStoreRequest // the last report about each folder
	reports int
	tasks   openapi.StoreTasks
}

func newDesk(c *cluster) *desk {
	d := &desk{tasks: openapi.StoreTasks{ReportEverySeconds: 0.05}, inDir: map[string]openapi.ReportStoreRequest{}}
	c.gate.mu.Lock()
	defer c.gate.mu.Unlock()
	c.gate.stores = d
	return d
}

// ServeHTTP implements [http.Handler].
func (d *desk) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.reports++
	w.Header().Set("Content-Type", "application/json")
	var body openapi.ReportStoreRequest
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	d.last, d.inDir[body.Dir] = body, body
	_ = json.NewEncoder(w).Encode(d.tasks)
}

// asks changes what the next answers ask for.
func (d *desk) asks(change func(*openapi.StoreTasks)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	change(&d.tasks)
}

// until waits for a report.
func (d *desk) until(t *testing.T, what string, is func(*openapi.ReportStoreRequest) bool) openapi.ReportStoreRequest {
	t.Helper()
	var last openapi.ReportStoreRequest
	await.Until(t, "a report has "+what, func() bool {
		d.mu.Lock()
		defer d.mu.Unlock()
		last = d.last
		return last.DiskID != "" && is(&last)
	})
	return last
}

func works(r *openapi.ReportStoreRequest) bool { return r.Error == "" }

// withDisk adds a new disk to an agent's options, and returns its folder.
func withDisk(t *testing.T, o *Options) string {
	t.Helper()
	o.StoreDir, o.slow = filepath.Join(t.TempDir(), "store"), 20*time.Millisecond
	if err := os.Mkdir(o.StoreDir, 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := copies.Format(o.StoreDir); err != nil {
		t.Fatal(err)
	}
	return o.StoreDir
}

// storeGrant has the agent believe a key, and signs a grant with it.
func storeGrant(t *testing.T, a *running, volumeID, copyID, key string) string {
	t.Helper()
	k := signer(t, 11)
	a.believe(grant.Ring{Keys: publicOf(t, k)})
	token, err := grant.SignStore(k, grant.StoreClaims{
		Cluster: a.pool.Identity().Cluster.String(), VolumeID: volumeID, Write: []string{copyID}, ClientKey: key, Period: a.trust.present(),
	})
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// An agent offers its disk, serves copies on it with TLS, and removes those that the control plane does not need, and no others.
func TestStoreDisk(t *testing.T) {
	t.Parallel()
	c, ca := newCluster(t), newAuthority(t)
	desk, o := newDesk(c), c.options("d1")
	ca.secure(&o)
	dir := withDisk(t, &o)
	a := start(t, o)
	a.confirmed()
	first := desk.until(t, "a disk", works)
	if first.Dir != dir || first.SizeBytes == 0 || first.FreeBytes == 0 || first.Incarnation != 1 || len(first.Copies) > 0 || first.Place == "" {
		t.Errorf("the report is %+v", first)
	}
	gateway, kept, removed, volume := ca.load(identity.RoleClient, "gateway"), uuid.NewString(), uuid.NewString(), uuid.NewString()
	for _, id := range []string{kept, removed} {
		client := copies.NewClient(copies.ClientOptions{
			Disk: first.DiskID, Copy: id, Address: first.Address, Grant: storeGrant(t, a, volume, id, gateway.Key()),
			TLS: func(string) (*tls.Config, error) { return gateway.ClientOf(identity.RoleDaemon, a.ID()), nil },
		})
		defer client.Close()
		if err := client.Create(t.Context(), volume); err != nil {
			t.Fatal(err)
		}
		client.SetGrant("")
		if _, _, _, err := client.Check(t.Context()); !errors.Is(err, copies.ErrRights) {
			t.Errorf("without a grant: %v", err)
		}
	}
	desk.until(t, "two copies", func(r *openapi.ReportStoreRequest) bool { return len(r.Copies) == 2 })
	desk.asks(func(s *openapi.StoreTasks) { s.Remove = []string{removed} })
	last := desk.until(t, "one copy", func(r *openapi.ReportStoreRequest) bool { return len(r.Copies) == 1 })
	if last.Copies[0].CopyID != kept || last.Copies[0].VolumeID != volume {
		t.Errorf("left is %+v", last.Copies)
	}
	if _, err := os.Stat(copies.Folder(dir, kept)); err != nil {
		t.Error(err)
	}
}

// A disk that is away, comes back or is an older one stops no agent, and the report says what to do.
func TestStoreDiskIsAway(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	desk, o := newDesk(c), c.options("d1")
	dir := withDisk(t, &o)
	old, err := os.ReadFile(dir + "/graven-disk")
	if err != nil {
		t.Fatal(err)
	}
	away := func(to, from string) {
		t.Helper()
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
	}
	says := func(text string) func(*openapi.ReportStoreRequest) bool {
		return func(r *openapi.ReportStoreRequest) bool { return strings.Contains(r.Error, text) }
	}
	a := start(t, o)
	disk := desk.until(t, "a disk", works).DiskID
	away(dir+"-away", dir)
	desk.until(t, "an error", says("mount"))
	a.end()

	a = start(t, o) // with the disk away
	if got := desk.until(t, "this start", func(r *openapi.ReportStoreRequest) bool { return r.Incarnation == 2 }); got.DiskID != disk || !strings.Contains(got.Error, "create it, and mount") {
		t.Errorf("the report is %+v", got)
	}
	c.untilState(a.ID(), openapi.DaemonUp)
	if r, err := http.Get("http://" + a.store.address + "/v1/copies/" + disk); err != nil || r.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("a request: %v, %v", r, err)
	} else {
		_ = r.Body.Close()
	}
	away(dir, dir+"-away")
	desk.until(t, "a disk again", works)
	a.end()

	if err := os.WriteFile(dir+"/graven-disk", old, 0o600); err != nil {
		t.Fatal(err)
	}
	start(t, o)
	desk.until(t, "an older image", says("older image"))
}

// At its first start, an agent creates a disk in its own folder, and only then.
func TestFirstStoreDisk(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	o := c.options("d1")
	o.StoreDir = filepath.Join(o.Dir, "store")
	if err := os.Mkdir(o.StoreDir+".new", 0o700); err != nil { // a start was cut off
		t.Fatal(err)
	}
	desk := newDesk(c)
	a := start(t, o)
	first := desk.until(t, "a disk", works)
	var all unix.Statfs_t
	if err := unix.Statfs(o.Dir, &all); err != nil || uint64(first.FreeBytes) > all.Bavail*uint64(all.Bsize)-poolSize/2 {
		t.Errorf("copies may take the space of the pool: %d bytes, %v", first.FreeBytes, err)
	}
	a.end()
	if err := os.RemoveAll(o.StoreDir); err != nil {
		t.Fatal(err)
	}
	start(t, o)
	if got := desk.until(t, "an error", func(r *openapi.ReportStoreRequest) bool { return r.Error != "" }); got.DiskID != first.DiskID {
		t.Errorf("the disk is another one: %+v", got)
	}
}

// Options that name no disk, or can't be, end the agent.
func TestWrongStoreOptions(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	for what, tc := range map[string]struct {
		field, says string
		edit        func(*Options)
	}{
		"no disk":         {"StoreDir", "graven store format", func(o *Options) { o.StoreDir = t.TempDir() }},
		"no folder":       {"StoreDir", "create it", func(o *Options) { o.StoreDir += "/missing" }},
		"a file":          {"StoreDir", "folder", func(o *Options) { o.StoreDir += "/graven-disk" }},
		"a large size":    {"StoreSize", "smaller", func(o *Options) { o.StoreSize = 1 << 60 }},
		"a negative size": {"StoreSize", "positive", func(o *Options) { o.StoreSize = -1 }},
		"no port":         {"StoreListen", "host:port", func(o *Options) { o.StoreListen = "127.0.0.1" }},
		"all addresses":   {"StoreAdvertise", "all addresses", func(o *Options) { o.StoreAdvertise = "0.0.0.0" }},
		"only a size":     {"StoreSize", "StoreDir", func(o *Options) { o.StoreDir, o.StoreSize = "", 5 }},
	} {
		o := c.options("d1")
		withDisk(t, &o)
		tc.edit(&o)
		var option *OptionError
		if _, err := New(o); !errors.As(err, &option) || option.Field != tc.field || !strings.Contains(option.Rule, tc.says) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

// The agent tends one volume at a time, and those that fail again.
func TestTend(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	desk, o := newDesk(c), c.options("d1")
	withDisk(t, &o)
	calls := make(chan string)
	o.Tend = func(ctx context.Context, volume string) error {
		select {
		case calls <- volume:
		case <-ctx.Done():
		}
		if volume == "fails" {
			return errors.New("no")
		}
		return ctx.Err()
	}
	start(t, o)
	desk.asks(func(s *openapi.StoreTasks) { s.Tend = []string{"fails", "works"} })
	seen := map[string]int{}
	for seen["fails"] < 2 || seen["works"] < 1 {
		select {
		case v := <-calls:
			seen[v]++
		case <-time.After(patience):
			t.Fatalf("tended were %v", seen)
		}
	}
	if seen["works"] > 1 {
		t.Errorf("tended were %v", seen)
	}
}

// A disk that does not answer is reported, although nothing can look at it.
func TestStoreDiskHangs(t *testing.T) {
	t.Parallel()
	d := &storeDisk{a: &Agent{opts: Options{slow: time.Second}}, dir: "/disk"}
	d.ask(time.Now())
	if err := d.failure(); err != nil {
		t.Errorf("at once: %v", err)
	}
	d.ask(time.Now().Add(-time.Hour))
	if err := d.failure(); err == nil || !strings.Contains(err.Error(), "/disk has not answered") {
		t.Errorf("after an hour: %v", err)
	}
	d.ask(time.Time{})
	if err := d.failure(); err != nil {
		t.Errorf("after its answer: %v", err)
	}
}

// The package's settings name a store disk in the service's state directory, also for an agent whose own folder is elsewhere.
func TestStoreDiskInStateDirectory(t *testing.T) {
	state := t.TempDir()
	t.Setenv("STATE_DIRECTORY", state)
	if !CreatesStore(t.TempDir(), filepath.Join(state, "store")) || CreatesStore(t.TempDir(), filepath.Join(t.TempDir(), "store")) {
		t.Error("it is not created there, or also elsewhere")
	}
}

// A gateway's request to create a copy can arrive after the control plane has dropped and forgotten the copy.
func TestLateRequestCreatesNoCopy(t *testing.T) {
	t.Parallel()
	c, id, volume := newCluster(t), uuid.NewString(), uuid.NewString()
	desk, o := newDesk(c), c.options("d1")
	withDisk(t, &o)
	a := start(t, o)
	a.confirmed()
	disk := desk.until(t, "a disk", works)
	for _, remove := range [][]string{{id}, nil} {
		told := 0
		desk.asks(func(s *openapi.StoreTasks) { s.Remove, told = remove, desk.reports })
		desk.until(t, "followed the answer", func(*openapi.ReportStoreRequest) bool { return desk.reports > told+1 })
	}
	client := copies.NewClient(copies.ClientOptions{
		Disk: disk.DiskID, Copy: id, Address: disk.Address, Grant: storeGrant(t, a, volume, id, ""),
	})
	defer client.Close()
	if err := client.Create(t.Context(), volume); !errors.Is(err, copies.ErrRequest) {
		t.Errorf("the late request: %v", err)
	}
	restored := a.watermarks.highest()
	restored.Life, restored.Revision = restored.Life+1, 1
	a.watermarks.take(restored, true)
	if err := client.Create(t.Context(), volume); err != nil {
		t.Errorf("after a restore of etcd: %v", err)
	}
}
