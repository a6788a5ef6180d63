package manager

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
)

// Each generation of a cluster has its own backups of etcd in a target. A later generation than the kit's may be the
// cluster itself after a restore, or a rehearsal. Their backups look the same, so the operator must choose.

var (
	errUnlisted   = errors.New("can't look for backups of etcd")
	errGeneration = errors.New("the kit does not tell which generation of the cluster to restore")
)

// generations has the places of a cluster's backups, by their generations and names.
type generations map[int64]map[string]offsite

// listBackups fails if it can't list the target that got the backups last: those in a former target can be years old.
func (k *Kit) listBackups(ctx context.Context, r Restore) (generations, error) {
	all := generations{}
	for secret, content := range k.c.Files {
		kind, target := secret.split()
		if kind != Target {
			continue
		}
		first := offsiteIn(target, content, k.c.Authorities, 0)
		folders, err := first.ListAll(ctx)
		if err != nil && target == k.c.BackupTarget && !r.FromBackup {
			return nil, fault.WithHint(fmt.Errorf("%w: %w", errUnlisted, err),
				"make target %s available, such as by mounting its folder; if it is lost, name a backup's file, "+
					"or add --from-backup for an older backup", target)
		} else if err != nil {
			r.Warn(fmt.Errorf("%w: %w", errUnlisted, err))
		}
		for folder, names := range folders {
			generation, _ := strconv.ParseInt(strings.TrimPrefix(folder, first.Cluster+"-"), 10, 64) // or else 0
			if place := offsiteIn(target, content, k.c.Authorities, generation); place.Cluster == folder {
				all.add(generation, place, names)
			}
		}
	}
	return all, nil
}

func (g generations) add(generation int64, place offsite, names []string) {
	if g[generation] == nil {
		g[generation] = map[string]offsite{}
	}
	for _, name := range names {
		g[generation][name] = place
	}
}

// choose returns the backups of the named generation, or else of the known one, unless a later one has backups.
func (g generations) choose(known int64, named *int64) (map[string]offsite, error) {
	all := slices.Sorted(maps.Keys(g))
	switch {
	case named != nil && g[*named] != nil:
		return g[*named], nil
	case len(all) == 0, named == nil && all[len(all)-1] == known:
		return g[known], nil
	}
	var texts []string
	for _, generation := range all {
		text := fmt.Sprint("generation ", generation)
		if generation == known {
			text += " (the kit's)"
		}
		if generation != 0 {
			text += " was restored on " + words.Time(time.Unix(0, generation)) + ", and"
		}
		last, _ := time.Parse(backupName, slices.Max(slices.Collect(maps.Keys(g[generation])))) // only for the text
		texts = append(texts, text+" has backups until "+words.Time(last))
	}
	return nil, fault.WithHint(fmt.Errorf("%w: %s", errGeneration, strings.Join(texts, "; ")),
		"add --generation with the number of the real cluster, and not that of a rehearsal")
}

// fetchBackup copies the newest backup of etcd that can be read to a folder, and returns its file. known is the last
// generation of which the kit or the host knows.
func (k *Kit) fetchBackup(ctx context.Context, dir string, r Restore, known int64, now time.Time) (string, error) {
	all, err := k.listBackups(ctx, r)
	if err != nil {
		return "", err
	}
	from, err := all.choose(known, r.Generation)
	if err != nil {
		return "", err
	}
	for _, name := range bestFirst(slices.Sorted(maps.Keys(from)), now, r.Warn) {
		f, err := os.OpenFile(filepath.Join(dir, name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return "", err
		}
		if err = errors.Join(from[name].Read(ctx, name, f), f.Close()); err == nil {
			return f.Name(), nil
		}
		r.Warn(fmt.Errorf("can't use the backup %s: %w", name, err))
	}
	return "", fault.WithHint(errors.New("no target of the kit has a usable backup of this cluster's etcd"),
		"name a backup's file; without any, begin with `graven cluster init --kit`")
}

// bestFirst reverses the sorted names of backups, but puts those from the future last. A target never deletes such a
// backup of a wrong clock, and it would count as the newest.
func bestFirst(names []string, now time.Time, warn func(error)) []string {
	past, _ := slices.BinarySearch(names, now.UTC().Add(maxClockSkew).Format(backupName))
	if past > 0 && past < len(names) {
		warn(fmt.Errorf("the backup %s is from the future, so an earlier one is taken: check this host's clock",
			names[len(names)-1]))
	}
	ordered := slices.Concat(names[past:], names[:past])
	slices.Reverse(ordered)
	return ordered
}
