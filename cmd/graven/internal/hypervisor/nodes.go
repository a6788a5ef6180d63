package hypervisor

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// exportPattern matches the ways in which QEMU names the export of an NBD disk.
func exportPattern(volume string) *regexp.Regexp {
	name := regexp.QuoteMeta(volume)
	return regexp.MustCompile(`nbd\+unix:///` + name + `\?|nbd://[^/]+/` + name + `$|nbd\+unix://\?socket=\S*/` + name + `\.sock\b|"export": ?"` + name + `"|:exportname=` + name + `("|$)`)
}

// passingDrivers are QEMU's drivers that show all of the node below them as it is; read-only. zeroinit and alloc-track are Proxmox's.
var passingDrivers = []string{
	"raw", "throttle", "copy-on-read", "copy-before-write", "preallocate", "compress", "blkdebug", "blklogwrites", "blkreplay", "zeroinit", "alloc-track",
}

// showsVolume reports whether a node shows the whole volume as it is. In a format, the disk has a size of its own, to which the volume's could be a shrink.
// file is QEMU's name for the node: the export's, or the tree of nodes in JSON.
func showsVolume(volume, driver, file string) bool {
	text, isTree := strings.CutPrefix(file, "json:")
	if !isTree {
		return (driver == "nbd" || slices.Contains(passingDrivers, driver)) && exportPattern(volume).MatchString(file)
	}
	var node map[string]json.RawMessage
	if json.Unmarshal([]byte(text), &node) != nil || json.Unmarshal(node["driver"], &driver) != nil {
		return false
	}
	if driver == "nbd" {
		return exportPattern(volume).MatchString(text)
	}
	if !slices.Contains(passingDrivers, driver) || node["offset"] != nil || node["size"] != nil {
		return false
	}
	// Other children, such as the target of a backup, don't have the disk's data.
	return slices.ContainsFunc([]string{"file", "next", "image"}, func(child string) bool { return showsVolume(volume, "", "json:"+string(node[child])) })
}

func (d *GuestDisk) findNodes(ctx context.Context) error {
	var devices []struct {
		Inserted struct {
			File   string `json:"file"`
			Node   string `json:"node-name"`
			Driver string `json:"drv"`
		} `json:"inserted"`
	}
	if err := d.Call(ctx, "query-block", nil, &devices); err != nil {
		return err
	}
	for _, device := range devices {
		if top := device.Inserted; showsVolume(d.volume, top.Driver, top.File) {
			d.nodes = append(d.nodes, top.Node)
		}
	}
	if len(d.nodes) == 0 {
		return fmt.Errorf("%w %s", errNoDisk, d.volume)
	}
	return nil
}
