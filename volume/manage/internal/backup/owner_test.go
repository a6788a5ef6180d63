package backup

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/volumes/targetfile"
	tools "github.com/gravenio/graven/test/disk"
)

// useShare is the part of TestSquashedRoot that runs in a process of its own. It initializes the target, reads and
// deletes what the process before it has written, renews what each restore needs, and writes an object.
func useShare(t *testing.T, dir string) {
	w, ctx, files := newWorld(t), t.Context(), targetfile.Folder(dir+"/targets")
	f, err := Init(ctx, files, "t", dir+"/share")
	w.must(err)
	if os.Getenv("BACKUP_TEST_ONLY_INIT") != "" {
		return
	}
	target, err := Open(ctx, f)
	w.must(err)
	defer target.Close()
	var names []string
	w.must(target.store.List(ctx, piecesFolder, func(name string, _ int64) error {
		names = append(names, name)
		return nil
	}))
	for _, name := range names {
		w.must(target.store.Get(ctx, name, 0, make([]byte, 1)))
		w.must(target.store.Delete(ctx, name))
	}
	w.must(target.renew(ctx, time.Nanosecond))
	w.must(target.store.Put(ctx, fmt.Sprint(piecesFolder, "series/", os.Getpid(), "/1"), []byte("x")))
}

// Root without its capabilities for files is what an NFS server with root_squash makes of root.
func TestSquashedRoot(t *testing.T) {
	const variable, agent = "BACKUP_TEST_SHARE", 4242
	if dir := os.Getenv(variable); dir != "" {
		useShare(t, dir)
		return
	}
	const squashed, powerless = "--bounding-set=-all,+setuid,+setgid", "--bounding-set=-all"
	for name, c := range map[string]struct {
		root  string
		owner int
		mode  fs.FileMode
	}{
		"the agents' folder":                  {squashed, agent, 0o700},
		"the agents' open folder":             {squashed, agent, 0o777},
		"an open folder":                      {squashed, 0, 0o777},
		"an open folder, and root stays root": {powerless, agent, 0o777},
	} {
		t.Run(name, func(t *testing.T) {
			w, dir, setpriv := newWorld(t), t.TempDir(), tools.Tool(t, "setpriv")
			w.must(os.Mkdir(dir+"/share", 0o700))
			if os.Geteuid() != 0 || os.Chown(dir+"/share", agent, agent) != nil {
				t.Skip("only root can act as two users")
			}
			w.must(os.Chown(dir+"/share", c.owner, c.owner))
			w.must(os.Chmod(dir+"/share", c.mode))
			program, err := os.Open(os.Args[0]) // the agent may not enter its folder
			w.must(err)
			defer program.Close()
			run := func(as string) {
				t.Helper()
				for _, path := range []string{filepath.Dir(dir), dir, dir + "/targets", dir + "/targets/t.yaml"} {
					_ = os.Chmod(path, 0o755) // the first process creates the last two
				}
				args := append(strings.Fields(as), "/proc/self/fd/3", "-test.run=^TestSquashedRoot$")
				cmd := exec.CommandContext(t.Context(), setpriv, args...)
				cmd.Env, cmd.ExtraFiles = []string{variable + "=" + dir}, []*os.File{program}
				if out, err := cmd.CombinedOutput(); err != nil {
					t.Fatalf("with %s: %v\n%s", as, err, out)
				}
			}
			root := c.root
			if group, err := user.LookupGroup("graven"); err == nil { // it gets the target's file
				root += " --groups=" + group.Gid
				if c.owner == 0 {
					t.Skip("the folder goes to this machine's user graven")
				}
			}
			for range 2 {
				run(root)
				run(fmt.Sprintf("--reuid=%d --regid=%[1]d --clear-groups", agent))
			}

			var st syscall.Stat_t
			w.must(syscall.Stat(dir+"/share/"+keyCheck, &st))
			if c.root == squashed && c.owner == agent {
				w.want(st.Uid == agent && st.Mode&0o777 == 0o600, "a file has owner %d and mode %o", st.Uid, st.Mode)
			}
		})
	}
}

// Root has made the folder, as `sudo mkdir` does. The processes see a user graven, or else root mends the folder.
func TestRootsFolderServesTheAgents(t *testing.T) {
	const agent = "4242"
	for name, c := range map[string]struct{ users, remedy string }{
		"with the package": {"graven:x:" + agent + ":" + agent + "::/:\n", ":"},
		"after chown":      {"", "chown " + agent + " share"},
	} {
		t.Run(name, func(t *testing.T) {
			w, dir, unshare := newWorld(t), t.TempDir(), tools.Tool(t, "unshare")
			tools.Tool(t, "setpriv")
			if os.Geteuid() != 0 || exec.CommandContext(t.Context(), unshare, "--mount", "true").Run() != nil {
				t.Skip("only root can act as two users")
			}
			w.must(os.WriteFile(dir+"/passwd", []byte(c.users), 0o600))
			program, err := os.Open(os.Args[0]) // the agent may not enter its folder
			w.must(err)
			defer program.Close()
			const use = " /proc/self/fd/3 -test.run=^TestSquashedRoot$\n"
			script := "mount --bind passwd /etc/passwd; mkdir -m 755 share; BACKUP_TEST_ONLY_INIT=1" + use +
				c.remedy + "; chmod -R a+rX targets; chmod 755 . ..\n" +
				"setpriv --reuid=" + agent + " --regid=" + agent + " --clear-groups" + use
			cmd := exec.CommandContext(t.Context(), unshare, "--mount", tools.Tool(t, "sh"), "-ec", script)
			cmd.Dir, cmd.ExtraFiles = dir, []*os.File{program}
			cmd.Env = append(os.Environ(), "BACKUP_TEST_SHARE="+dir)
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
		})
	}
}
