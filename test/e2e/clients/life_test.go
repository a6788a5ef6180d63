package clients

import (
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

// jobSite has two servers, and three agents that have store disks and reach a folder.
type jobSite struct {
	*e2e.Site
	folder string
}

func newJobSite(t *testing.T, lease time.Duration) *jobSite {
	t.Helper()
	s := &jobSite{Site: e2e.NewSite(t, lease, 0)}
	s.folder = filepath.Join(s.Dir(), "folder")
	s.OK(os.Mkdir(s.folder, 0o700))
	at, err := url.Parse(s.URLs()[0])
	s.OK(err)
	for i := range 3 {
		id := fmt.Sprint("d", i+1)
		a, err := s.AddAgent(id, 512<<20, true, "--job-store", s.folder, "--nbd-listen", net.JoinHostPort(at.Hostname(), fmt.Sprint(7300+i)),
			"--gateway-listen", at.Hostname()+":0",
			"--store-dir", filepath.Join(s.Dir(), id, "store"), "--store-listen", net.JoinHostPort(at.Hostname(), fmt.Sprint(7200+i)))
		s.OK(err)
		s.OK(a.Start())
	}
	s.Up()
	s.Until("the disks are known", func() bool {
		disks := 0
		for _, d := range s.Show().Daemons() {
			if d.Store != nil {
				disks++
			}
		}
		return disks == 3
	})
	return s
}

// image writes a disk image with a hole, and returns its path.
func (s *jobSite) image(seed uint64) string {
	data := e2e.RandomBytes(seed, 12<<20)
	clear(data[3<<20 : 5<<20])
	path := filepath.Join(s.T.TempDir(), "image")
	s.OK(os.WriteFile(path, data, 0o600))
	return path
}

const lifeScript = "docs/examples/volume-life.sh"

// startExample runs an example with a PATH that has only curl, jq and some programs of POSIX.
func (s *jobSite) startExample(file, volume string, seed uint64, interpreter ...string) *e2e.Process {
	return s.startWith(file, interpreter, s.image(seed), s.folder, volume)
}

func (s *jobSite) startWith(file string, interpreter []string, args ...string) *e2e.Process {
	_, err := os.ReadFile(file) // Go repeats a cached result unless the test itself has read the file that has changed
	s.OK(err)
	home := s.T.TempDir()
	for name := range strings.FieldsSeq("curl jq cat cmp date grep head mktemp od rm sleep tr wc") {
		s.OK(os.Symlink(disk.Tool(s.T, name), filepath.Join(home, name)))
	}
	env := []string{"-i", "PATH=" + home, "HOME=" + home, "TMPDIR=" + home, "GRAVEN_API=" + s.API}
	return e2e.StartProgram(s.T, nil, disk.Tool(s.T, "env"), slices.Concat(env, interpreter, []string{file}, args)...)
}

func hasEnded(p *e2e.Process) bool {
	select {
	case <-p.Done():
		return true
	default:
		return false
	}
}

// jobsOf returns the jobs of an example's two volumes, the oldest first.
func (s *jobSite) jobsOf(volume string) (jobs []openapi.Job) {
	for _, name := range []string{volume, volume + "-template"} {
		jobs = append(jobs, e2e.Shown[openapi.JobList](s.Site, "job", "ls", "--volume", name).Items...)
	}
	slices.SortFunc(jobs, func(a, b openapi.Job) int { return a.CreatedAt.Compare(b.CreatedAt) })
	return jobs
}

// wantLife checks the end of an example: each of its jobs was done once, and its volumes have left nothing behind.
func (s *jobSite) wantLife(example *e2e.Process, volume string) {
	s.T.Helper()
	await.Within(s.T, 5*e2e.Patience, func() string { return example.Stdout() + example.Stderr() }, func() bool { return hasEnded(example) })
	status := example.Exit(s.T)
	s.T.Logf("%s%s", example.Stdout(), example.Stderr())
	if status != 0 || !strings.Contains(example.Stdout(), "the download was identical") {
		s.T.Fatalf("the example has ended with %d; its jobs:\n%s", status, s.Graven("job", "ls", "--volume", volume))
	}
	var done []string
	for _, job := range s.jobsOf(volume) {
		s.T.Logf("%s: %s after %d attempts, by %s", job.Kind, job.State, job.Attempts, job.Owner)
		if job.State == openapi.JobDone {
			done = append(done, string(job.Kind))
		}
	}
	// An upload has no idempotency key, so it is repeated after a lost answer.
	const want = `^create (import )+snapshot clone flatten delete grow snapshot (import )+rollback move snapshot delete$`
	if got := strings.Join(done, " "); !regexp.MustCompile(want).MatchString(got) {
		s.T.Errorf("the jobs that were done: %s, want %s", got, want)
	}
	var left []string
	await.Until(s.T, func() string { return fmt.Sprint("the volumes have left behind: ", left) }, func() bool {
		left = s.leftovers()
		return len(left) == 0
	})
}

// leftovers returns the site's volumes and logs, and the segments in its stores.
func (s *jobSite) leftovers() (left []string) {
	for _, v := range e2e.Shown[openapi.VolumeList](s.Site, "volume", "ls").Items {
		left = append(left, "volume "+v.Name)
	}
	for _, l := range e2e.Shown[openapi.LogList](s.Site, "log", "ls").Items {
		left = append(left, "log "+l.Name)
	}
	stores, _ := filepath.Glob(filepath.Join(s.Dir(), "d?", "store"))
	for _, store := range append(stores, s.folder) {
		_ = filepath.WalkDir(store, func(path string, e fs.DirEntry, _ error) error { // agents delete files meanwhile
			if e != nil && !e.IsDir() {
				if info, err := e.Info(); err == nil && info.Size() > 64<<10 {
					left = append(left, path)
				}
			}
			return nil
		})
	}
	return left
}

// Programs that have only the TypeScript client take volumes through their lives. No gateway runs.
func TestVolumeLifeInTypeScript(t *testing.T) {
	e2e.Long(t)
	s := newJobSite(t, e2e.LongLease)
	runTypeScript(t, "volumes.test.js", "GRAVEN_API="+s.API, "GRAVEN_STORE="+s.folder) // it skips the rest if the client is not built
	s.wantLife(s.startExample(e2e.Path("openapi/typescript/examples/volume-life.js"), "node", 2, disk.Tool(t, "node")), "node")
}

// A script that has only the API takes a volume through its life, and no gateway runs. It first waits for an agent without which no log can be placed.
func TestVolumeLifeWaitsForAnAgent(t *testing.T) {
	e2e.Long(t)
	s := newJobSite(t, e2e.ShortLease)
	away := s.Agents()[1:] // an ack quorum would suffice
	for _, a := range away {
		s.OK(a.Kill())
		s.Until("the daemon is down", func() bool { return s.Show().Daemon(a.ID).State == openapi.DaemonDown })
	}
	script := s.startExample(e2e.Path(lifeScript), "patient", 1)
	await.Until(t, script.Stderr, func() bool { return hasEnded(script) || strings.Contains(script.Stderr(), "again after no-placement") })
	for _, a := range away {
		s.OK(a.Start())
	}
	s.wantLife(script, "patient")
}

func TestVolumeLifeByItsRoutes(t *testing.T) {
	e2e.Long(t)
	s := newJobSite(t, e2e.LongLease)
	for _, mode := range []string{"idle", "served"} {
		script := s.startWith(e2e.Path("docs/examples/volume-routes.sh"), nil, s.image(3), mode, mode)
		await.Within(t, 5*e2e.Patience, script.Stderr, func() bool { return hasEnded(script) })
		if status := script.Exit(t); status != 0 {
			t.Fatalf("%s: status %d: %s%s", mode, status, script.Stdout(), script.Stderr())
		}
	}
	await.Until(t, func() string { return fmt.Sprint("left: ", s.leftovers()) }, func() bool { return len(s.leftovers()) == 0 })
}
