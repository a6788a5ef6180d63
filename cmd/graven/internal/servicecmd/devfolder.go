package servicecmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/volume/objects"
)

// orphanPatience is how long a start waits until the agents of a killed dev have ended.
const orphanPatience = 15 * time.Second

// defaultDevData is the folder of `graven dev` without --data.
const defaultDevData = "./graven-data"

// devFolder is the folder of a development cluster, locked.
type devFolder struct {
	path string
	lock *os.File
}

// devRecord is stored in the folder.
type devRecord struct {
	Media string `json:"media"`
}

// openDevFolder creates the folder if necessary, and locks it.
func openDevFolder(ctx context.Context, path string) (*devFolder, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, fmt.Errorf("--data: %w", err)
	}
	f := &devFolder{path: path}
	if err := os.MkdirAll(f.logs(), 0o755); err != nil {
		return nil, fmt.Errorf("--data: %w", err)
	}
	if err := f.take(ctx); err != nil {
		return nil, err
	}
	if err := f.checkRoom(); err != nil {
		return nil, errors.Join(err, f.close())
	}
	return f, nil
}

// newEtcdBytes is what a new etcd allocates: two files of its log, and a little for its database.
const newEtcdBytes = 132 << 20

// checkRoom refuses to create a cluster without enough space for etcd, whose database would be
// damaged.
func (f *devFolder) checkRoom() error {
	if _, err := os.Stat(f.etcd()); !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var s unix.Statfs_t
	if err := unix.Statfs(f.path, &s); err != nil {
		return fmt.Errorf("--data: %s: %w", f.path, err)
	}
	if free := s.Bavail * uint64(s.Bsize); free < newEtcdBytes {
		return fault.WithHint(fmt.Errorf("%s are free in %s, but a new cluster needs %s", words.Size(free), f.path, words.Size(newEtcdBytes)),
			"free some space, or choose another folder with --data")
	}
	return nil
}

func (f *devFolder) etcd() string { return filepath.Join(f.path, "etcd") }
func (f *devFolder) logs() string { return filepath.Join(f.path, "logs") }

func (f *devFolder) volumesDir() string { return filepath.Join(f.path, "volumes") }

// volumes makes the store for the volumes of a cluster that has only one agent.
func (f *devFolder) volumes(ctx context.Context) (url string, err error) {
	where := objects.Location{Dir: f.volumesDir()}
	if err := os.MkdirAll(where.Dir, 0o700); err != nil {
		return "", fmt.Errorf("make the store for volumes: %w", err)
	}
	_, err = objects.Create(ctx, where)
	return where.String(), err
}

func (f *devFolder) pool(id string) string { return filepath.Join(f.path, id) }

// storeDisk returns the folder in which an agent keeps copies of volumes.
func (f *devFolder) storeDisk(id string) string { return filepath.Join(f.pool(id), "store") }

func (f *devFolder) logFile(part string) (*os.File, error) {
	return os.OpenFile(filepath.Join(f.logs(), part+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
}

// take locks the folder. The agents inherit the lock: after a killed dev, take waits until they
// have ended.
func (f *devFolder) take(ctx context.Context) error {
	lock, err := os.OpenFile(filepath.Join(f.path, "dev.lock"), os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return fmt.Errorf("--data: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, orphanPatience)
	defer cancel()
	for {
		err := unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		if err == nil {
			break
		}
		pid := lockHolder(lock)
		switch {
		case !errors.Is(err, unix.EWOULDBLOCK):
			_ = lock.Close()
			return fmt.Errorf("lock %s: %w", lock.Name(), err)
		case ctx.Err() != nil || pid > 0 && running(pid):
			_ = lock.Close()
			return fault.WithHint(fmt.Errorf("another graven dev (process %d) uses %s", pid, f.path),
				"stop it, or choose another folder with --data and another port with --api")
		}
		_ = wait.Sleep(ctx, 20*time.Millisecond)
	}
	f.lock = lock
	return errors.Join(lock.Truncate(0), writeAt(lock, strconv.Itoa(os.Getpid())))
}

func writeAt(f *os.File, text string) error {
	_, err := f.WriteAt([]byte(text), 0)
	return err
}

// lockHolder returns the process ID in the lock file, or 0.
func lockHolder(lock *os.File) int {
	b := make([]byte, 20)
	n, _ := lock.ReadAt(b, 0)
	pid, _ := strconv.Atoi(strings.TrimSpace(string(b[:n])))
	return pid
}

// DevLogs returns the folder with the logs of a `graven dev` that runs without --data.
func DevLogs() string { return (&devFolder{path: defaultDevData}).logs() }

// running reports whether a process runs; a zombie does not.
func running(pid int) bool {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if errors.Is(err, fs.ErrNotExist) {
		return false
	}
	_, state, ok := strings.Cut(string(b), ") ")
	return !ok || !strings.HasPrefix(state, "Z")
}

// claim stores the medium, or compares it with the stored medium: a cluster keeps the medium that
// it was created with. Volatile pools are lost with their agents, so claim deletes etcd's data,
// too. A start that fails before claim leaves the choice to the next start.
func (f *devFolder) claim(media string) error {
	name := filepath.Join(f.path, "dev.json")
	b, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		b, _ = json.Marshal(devRecord{Media: media})
		return identity.ReplaceFile(name, append(b, '\n'))
	}
	var rec devRecord
	if err == nil {
		err = json.Unmarshal(b, &rec)
	}
	switch {
	case err != nil:
		return fmt.Errorf("read %s: %w", name, err)
	case rec.Media != media:
		return fault.WithHint(fmt.Errorf("%s has a cluster on media %s, not %s", f.path, rec.Media, media),
			"use --media %s, or choose another folder with --data", rec.Media)
	case media == "volatile":
		disks, err := filepath.Glob(f.storeDisk("d*") + "*") // with the agents' records of them
		for _, dir := range append(disks, f.etcd(), f.volumesDir()) {
			err = errors.Join(err, os.RemoveAll(dir))
		}
		return err
	}
	return nil
}

func (f *devFolder) close() error { return f.lock.Close() }
