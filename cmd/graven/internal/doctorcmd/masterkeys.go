package doctorcmd

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/auth/masterkey"
	"github.com/gravenio/graven/internal/settings"
	"github.com/gravenio/graven/openapi"
)

// masterKeys checks that an API server can use the keys that volumes need.
func (d *doctor) masterKeys(ctx context.Context, url string, api *openapi.ClientWithResponses) {
	list, _ := apicall.Answer[openapi.MasterKeyList](api.ListMasterKeysWithResponse(ctx))
	for _, k := range list.Items {
		if check := "master key " + k.Name + " at " + url; k.Error != "" {
			d.add(checkFailed, check, ui.Printable(k.Error), "see docs/operate/troubleshooting.md#master-key")
		} else if len(k.Volumes) > 0 {
			d.ok(check, "can be used")
		}
	}
}

// agentData returns where the packaged agent of this host has its pool and its store disks.
func agentData() []string {
	given, _ := settings.ReadFile(machine.AgentFile, nil) // or else the defaults count
	pool := slices.Concat(given["pool"].Texts, given["dir"].Texts, []string{machine.AgentDir})[0]
	return append(strings.Split(strings.Join(given["store-dir"].Texts, ","), ","), pool)
}

// folderOf returns the folder that really has a file. In overlayfs, files have another device than folders.
func folderOf(file string) string {
	resolved, _ := filepath.EvalSymlinks(file) // or else the link is broken, which the server reports
	return filepath.Dir(cmp.Or(resolved, file))
}

// keysBesideData warns if the theft of one disk yields both master keys and data.
func (d *doctor) keysBesideData(keys masterkey.Folder, data []string) {
	const check = "place of the master keys"
	var own, other syscall.Stat_t
	if names, _ := keys.Names(); len(names) == 0 || syscall.Stat(folderOf(keys.Path(names[0])), &own) != nil {
		return
	}
	for _, path := range data {
		if syscall.Stat(strings.TrimSpace(path), &other) == nil && other.Dev == own.Dev {
			d.add(checkWarning, check,
				fmt.Sprintf("%s is on the same file system as %s, so whoever gets that disk can read it", keys, path),
				"keep keys and data on different disks, or use a key service: see docs/volumes/encryption.md")
			return
		}
	}
	d.ok(check, "%s shares no file system with this host's data", keys)
}
