package poolcmd

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
)

// New returns the command `graven pool`.
func New(a *ui.App) *cobra.Command {
	return ui.Group("pool", "Create, inspect and check pools, without a server", `Create, inspect and check pools, and read their data, without a server.

PATH is the pool's file, a block device, or the folder of an agent (its --dir).
Stop the agent first. Only format and remove change a pool.`,
		newPoolFormat(a), newPoolInfo(a), newPoolCheck(a), newPoolDump(a), newPoolExport(a), newPoolRemove(a))
}

// View is a pool that is open for reading.
type View struct {
	*pmemlog.Inspection
	Path string
	node string // whether the pool is a file or a block device
	bare *pmemlog.ReadOnly
}

// ViewPool opens a pool for reading, and reads its superblock and directory.
func ViewPool(ctx context.Context, path string) (*View, error) {
	path, err := poolPath(path)
	if err != nil {
		return nil, err
	}
	m, err := pmemlog.OpenReadOnly(path)
	if err != nil {
		return nil, poolFailed(path, err)
	}
	i, err := pmemlog.Inspect(ctx, m)
	if err != nil {
		return nil, errors.Join(poolFailed(path, err), m.Close())
	}
	return &View{Inspection: i, Path: path, node: m.Node(), bare: m}, nil
}

// usable returns why the replicas in the pool can't be found.
func (v *View) usable() error {
	if v.Known {
		return nil
	}
	return fault.WithHint(fmt.Errorf("%s: %w", v.Path, v.Refused), "check the pool with `graven pool check %s`", v.Path)
}

// Close releases the pool.
func (v *View) Close() { _ = v.bare.Close() }

// withPool opens the pool at path for reading and calls do, if the pool is usable.
func withPool(ctx context.Context, path string, do func(v *View) error) error {
	v, err := ViewPool(ctx, path)
	if err != nil {
		return err
	}
	defer v.Close()
	if err := v.usable(); err != nil {
		return err
	}
	return do(v)
}

// openPool opens a pool to change it, on the medium that it was made on.
func openPool(path string, kind pmemlog.Kind, durability string) (*pmemlog.Pool, error) {
	var p *pmemlog.Pool
	var err error
	if kind == pmemlog.KindPmem {
		p, err = pmemlog.OpenPMemPool(path, pmemlog.Durability(durability))
	} else {
		p, err = pmemlog.OpenFilePool(path)
	}
	return p, poolFailed(path, err)
}

// poolPath returns the path of the pool: path itself, or the pool in the agent's folder there.
func poolPath(path string) (string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return path, poolFailed(path, err)
	}
	if !info.IsDir() {
		return path, nil
	}
	in := filepath.Join(path, agent.PoolFile)
	if _, err := os.Stat(in); !errors.Is(err, fs.ErrNotExist) {
		return in, err
	}
	err = fmt.Errorf("folder %s has no file named %s: it is not an agent's folder, or the agent's pool is elsewhere (see its --pool) or in memory", path, agent.PoolFile)
	if deeper, _ := filepath.Glob(filepath.Join(path, "*", agent.PoolFile)); len(deeper) > 0 {
		return "", fault.WithHint(err, "name one of %s", strings.Join(deeper, ", "))
	}
	return "", fault.WithHint(err, "name the pool's file, or create a pool with `graven pool format %s`", path)
}

// poolFailed adds the pool's path to an error, and what to do.
func poolFailed(path string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, fs.ErrNotExist):
		return fault.WithHint(fmt.Errorf("%s: no such file", path), "name a pool's file, or the folder of an agent (its --dir)")
	case errors.Is(err, pmemlog.ErrLocked):
		return fault.WithHint(err, "stop the agent first; while it runs, use `graven daemon show`, `graven log show` and `graven log verify`")
	case strings.HasPrefix(err.Error(), path+":"):
		return err
	default:
		return fmt.Errorf("%s: %w", path, err)
	}
}

// wanted says which IDs name a replica, and where to search for it.
type wanted struct {
	logs  bool // the ID of its log names it, too
	space bool // if the directory does not have it, search the space without directory entries
}

// find returns the replicas with an ID that begins with text.
func (v *View) find(ctx context.Context, text string, w wanted) ([]pmemlog.Region, error) {
	var found []pmemlog.Region
	add := func(r pmemlog.Region) {
		if begins(r.Replica, text) || w.logs && begins(r.Log, text) {
			found = append(found, r)
		}
	}
	for _, r := range v.Regions {
		add(r)
	}
	if len(found) == 0 && w.space {
		err := v.Forgotten(ctx, func(f pmemlog.Forgotten) {
			if !f.Replica.IsZero() {
				add(f.Region)
			}
		})
		if err != nil {
			return nil, err
		}
	}
	if len(found) > 0 {
		return found, nil
	}
	return nil, v.notFound(text, w.logs)
}

func (v *View) notFound(text string, logs bool) error {
	what := "replica"
	if logs {
		what = "replica or log"
	}
	err := fmt.Errorf("%s has no %s %s", v.Path, what, text)
	if len(v.Regions) == 0 {
		return fault.WithHint(err, "the pool is empty")
	}
	return fault.WithHint(err, "it has %s", replicaList(v.Regions))
}

// findOne is like find, but fails if there are several.
func (v *View) findOne(ctx context.Context, text string, w wanted) (pmemlog.Region, error) {
	found, err := v.find(ctx, text, w)
	if err != nil {
		return pmemlog.Region{}, err
	}
	if len(found) > 1 {
		return pmemlog.Region{}, fault.WithHint(fmt.Errorf("%s matches %d replicas in %s", text, len(found), v.Path), "name one of %s", replicaList(found))
	}
	return found[0], nil
}

func begins(id format.ID, text string) bool {
	return strings.HasPrefix(id.String(), strings.ToLower(text))
}

// replicaList lists the first replicas, for a sentence.
func replicaList(regions []pmemlog.Region) string {
	const most = 8
	var parts []string
	for n, r := range regions {
		if n == most {
			parts = append(parts, fmt.Sprintf("and %d more", len(regions)-most))
			break
		}
		parts = append(parts, fmt.Sprintf("replica %s (of log %s)", r.Replica, r.Log))
	}
	return strings.Join(parts, ", ")
}

// idText formats an ID; the zero ID gives "".
func idText(id format.ID) string {
	if id.IsZero() {
		return ""
	}
	return id.String()
}

// nonceText formats a nonce as the API does.
func nonceText(n uint64) string { return fmt.Sprintf("%016x", n) }

// metaText formats a record's metadata; zeroes give "".
func metaText(meta [format.MetaSize]byte) string {
	if len(bytes.Trim(meta[:], "\x00")) == 0 {
		return ""
	}
	return hex.EncodeToString(meta[:])
}
