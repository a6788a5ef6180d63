package manage_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/auth/masterkey"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/testcluster"
	"github.com/gravenio/graven/volume/manage"
)

// newMasterKey gives a cluster a key, and returns its name and its file.
func newMasterKey(t testing.TB, c *testcluster.Cluster) (name, file string) {
	t.Helper()
	name, folder := newName(), masterkey.Folder(c.MasterKeys())
	must(t, folder.Add(name, masterkey.New()))
	return name, folder.Path(name)
}

func encrypted(size int64, masterKey string) manage.CreateOptions {
	o := small(size)
	o.MasterKey = masterKey
	return o
}

func (d *disk) wantMasterKeys(want ...string) {
	d.t.Helper()
	if v := d.record(); !slices.Equal(append([]string{v.Encryption.MasterKey}, v.NextMasterKeys...), want) {
		d.t.Errorf("the volume has %s and %v, want %v", v.Encryption.MasterKey, v.NextMasterKeys, want)
	}
}

// intercepted returns a manager whose requests get a problem while refuse returns its type.
func intercepted(t *testing.T, host string, refuse func(*http.Request) openapi.ProblemType) *manage.Manager {
	proxy := httputil.NewSingleHostReverseProxy(get(url.Parse(api))(t))
	proxy.ErrorHandler = func(http.ResponseWriter, *http.Request, error) {}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if kind := refuse(r); kind != "" {
			w.Header().Set("Content-Type", openapi.ProblemMediaType)
			w.WriteHeader(http.StatusConflict)
			fmt.Fprintf(w, `{"type": %q, "title": "refused", "status": 409}`, kind)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	return managerAt(t, s.URL, host)
}

func TestWrongMasterKeyStopsOnlyNewOpens(t *testing.T) {
	t.Parallel()
	key, file := newMasterKey(t, sharedCluster)
	ctx, d, right := t.Context(), newDisk(t, encrypted(1<<20, key)), get(os.ReadFile(file))(t)
	v, takeover := d.open(manage.GatewayOptions{}), socketIn(t)
	takeover.Takeover = true
	must(t, os.WriteFile(file, masterkey.New(), 0o600))
	wantKind(t, "a takeover with a wrong key", errorOf(d.on("h2").Open(ctx, d.name, takeover)), manage.ErrKeys)
	if hosts := d.record().Hosts; len(hosts) != 1 || hosts[0].Host != "h1" {
		t.Errorf("the refused takeover has left the hosts %+v", hosts)
	}
	get(v.WriteAt(filled(7, 8192), 0))(t)
	must(t, errors.Join(v.Close(), os.Remove(file)))

	wantKind(t, "an open without the key", errorOf(d.Open(ctx, d.name, manage.GatewayOptions{})), manage.ErrKeys)
	wantKind(t, "a new volume", errorOf(d.Create(ctx, newName(), encrypted(4096, key))), manage.ErrKeys)
	d.snapshot("s")
	wantKind(t, "a snapshot's reader", errorOf(d.OpenSnapshot(ctx, d.at("s"))), manage.ErrKeys)
	if r := get(d.Check(ctx, d.name))(t); r.Objects == 0 || len(r.Damaged) > 0 {
		t.Errorf("a check without the key: %+v", r)
	}
	must(t, os.WriteFile(file, right, 0o600))
	d.want(7, 0, 8192)
	must(t, os.Remove(file)) // the deletion needs none
}

// The gateway is cut off after its checkpoint has got the new key.
func TestInterruptedRotationKeepsBothKeys(t *testing.T) {
	t.Parallel()
	old, file := newMasterKey(t, sharedCluster)
	next, _ := newMasterKey(t, sharedCluster)
	d := newDisk(t, encrypted(1<<20, old))
	v := (&disk{intercepted(t, "h1", func(r *http.Request) openapi.ProblemType {
		if strings.HasSuffix(r.URL.Path, "/keys") {
			return openapi.ProblemConflict
		}
		return ""
	}), t, d.name}).open(manage.GatewayOptions{})
	get(v.WriteAt(filled(7, 4096), 0))(t)
	rewrap := openapi.JobRequest{Kind: openapi.JobRewrap, MasterKey: "none"}
	wantProblem(t, "a rotation to no key", errorOf(d.try(rewrap)), openapi.ProblemKeyUnusable)
	rewrap.MasterKey = next
	wantProblem(t, "the interrupted rotation", errorOf(d.try(rewrap)), openapi.ProblemConflict)
	must(t, errors.Join(v.Close(), os.Remove(file)))
	d.want(7, 0, 4096)
	d.wantMasterKeys(old, next)
	d.job(rewrap)
	d.wantMasterKeys(next)
}

func TestKeyServiceThatIsDownDelaysOnlyOpens(t *testing.T) {
	t.Parallel()
	key, _ := newMasterKey(t, sharedCluster)
	d := newDisk(t, encrypted(1<<20, key))
	var failures atomic.Int32
	down := func(r *http.Request) openapi.ProblemType {
		if strings.HasSuffix(r.URL.Path, "/unwrap") && failures.Add(-1) >= 0 {
			return openapi.ProblemKeyUnavailable
		}
		return ""
	}
	failures.Store(1)
	source := (&disk{intercepted(t, "h1", down), t, d.name}).open(socketIn(t))
	get(source.WriteAt(filled(7, 4096), 0))(t)
	if left := failures.Load(); left != -1 {
		t.Errorf("the open has asked %d times", 1-left)
	}
}

func TestKeysAfterARestoreOfEtcd(t *testing.T) {
	skipRestoreIfShort(t)
	t.Parallel()
	inBothStores(t, func(t *testing.T, c *restorable) {
		old, oldFile := newMasterKey(t, c.Cluster)
		next, nextFile := newMasterKey(t, c.Cluster)
		ctx := t.Context()
		create := func(key string) *disk {
			d, o := &disk{c.m, t, newName()}, encrypted(4<<20, key)
			o.Store = c.store
			get(d.Create(ctx, d.name, o))(t)
			d.fill(7, 0, 4096)
			return d
		}
		idle, served, backup := create(old), create(old), c.Backup(t)
		forgotten, jobs := create(next), overHTTPAt(t, c.URL)
		id := forgotten.volumeID()
		for _, d := range []*disk{idle, served} {
			v := d.open(manage.GatewayOptions{})
			get(jobs.Run(ctx, openapi.JobRequest{Kind: openapi.JobRewrap, Volume: d.name, MasterKey: next}))(t)
			if d == idle {
				must(t, v.Close())
			}
		}
		must(t, os.Remove(oldFile))
		c.Restore(t, backup)
		await.NoError(t, func() error {
			if v, err := served.Find(ctx, served.name); err != nil || v.Encryption.MasterKey != next {
				return errors.Join(err, errors.New("the running gateway has not corrected its record"))
			}
			v, err := idle.Open(ctx, idle.name, manage.GatewayOptions{})
			if err != nil {
				return err
			}
			wantFilled(t, v, 7, 0, 4096)
			return v.Close()
		})
		idle.wantMasterKeys(next)

		c.awaitUnknown(id)
		must(t, os.Rename(nextFile, oldFile))
		wantKind(t, "an adoption without the key", c.adopt(id, forgotten.name), manage.ErrKeys)
		must(t, errors.Join(os.Rename(oldFile, nextFile), c.adopt(id, forgotten.name)))
		forgotten.want(7, 0, 4096)
	})
}

// BenchmarkEncryption compares a plain and an encrypted volume. Reads find their blocks in the store.
func BenchmarkEncryption(b *testing.B) {
	const size = 32 << 20
	key, _ := newMasterKey(b, sharedCluster)
	volumes := map[string]*manage.Volume{}
	for name, key := range map[string]string{"plain": "", "encrypted": key} {
		d := newDisk(b, encrypted(size, key))
		d.fill(1, 0, size)
		volumes[name] = d.open(manage.GatewayOptions{})
	}
	for _, op := range []string{"read", "write"} {
		for _, n := range []int64{4096, 1 << 20} {
			b.Run(fmt.Sprint(op, "/", n), func(b *testing.B) {
				p, took, stride := make([]byte, n), map[string]time.Duration{}, max(n, 37*4096)
				for off := int64(0); b.Loop(); off += 32 * stride {
					for name, v := range volumes { // in turns, so that other load slows both
						do, begun := v.ReadAt, time.Now()
						if op == "write" {
							do = v.WriteAt
						}
						for i := range int64(32) {
							get(do(p, (off+i*stride)%size))(b)
						}
						took[name] += time.Since(begun)
					}
				}
				b.ReportMetric(float64(took["plain"])/float64(took["encrypted"]), "encrypted/plain")
				b.ReportMetric(float64(int64(b.N)*32*n)/1e6/took["plain"].Seconds(), "plain-MB/s")
			})
		}
	}
}
