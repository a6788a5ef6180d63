package manager

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/gravenio/graven/internal/auth/masterkey"
	"github.com/gravenio/graven/internal/hostreport"
	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/server/notify"
)

// Agents and API servers use any file in their folders, also one that was never handed out. Such an unshared file may
// be the only copy of its key. So each manager tells the others of its unshared files, and the kit is compared with
// them as with the cluster's secrets.

// maxUnshared limits the files that count for one host.
const maxUnshared = 32

// ownSecrets returns the secrets of which this host has files. It goes on after a folder that it can't read.
func (h *Host) ownSecrets() (all []Secret, failed error) {
	m := h.Machine
	for kind, names := range map[SecretKind]func() ([]string, error){
		Target:      targetfile.Folder(m.Path(string(targetfile.Default))).Names,
		MasterKey:   masterkey.Folder(m.Path(string(masterkey.DefaultFolder))).Names,
		Destination: notify.Folder(m.Path(string(notify.DefaultFolder))).Names,
	} {
		found, err := names()
		failed = cmp.Or(failed, err)
		for _, name := range found {
			all = append(all, kind.Named(name))
		}
	}
	slices.Sort(all)
	return all, failed
}

// unshared returns this host's files that are not the cluster's, without the host's name.
func (h *Host) unshared() (all []hostreport.Unshared) {
	own, _ := h.ownSecrets() // the services can't use such a folder either
	listed, held := h.readEditions(secretsFile), h.readEditions(heldFile)
	for _, secret := range own {
		file, _ := secret.File() // the folders list only valid names
		content, err := h.readSecret(file)
		if err == nil && len(all) < maxUnshared && !secret.isShared(content, listed[secret], held[secret]) {
			all = append(all, hostreport.Unshared{Secret: string(secret), Mark: markOfFile(secret, hashOf(content))})
		}
	}
	return all
}

// isShared reports whether a file is the edition that its host has got last, or has the key of the cluster's edition.
func (s Secret) isShared(content []byte, listed, held edition) bool {
	key, err := s.keyIn(content)
	return hashOf(content) == held.SHA256 || listed.SHA256 != "" && (err != nil || key == listed.Key)
}

// unsharedOf returns the unshared files of all hosts. A host that does not answer keeps those of the last report: its
// loss is just what the kit is for.
func unsharedOf(ctx context.Context, c *client, hosts []record, last hostreport.Report) (all []hostreport.Unshared) {
	var addresses []netip.Addr
	for _, h := range hosts {
		addresses = append(addresses, h.Self.Address)
	}
	found := c.survey(ctx, addresses)
	for _, h := range hosts {
		answer := found[h.Self.Address]
		files := answer.Unshared[:min(len(answer.Unshared), maxUnshared)]
		if answer.Name != h.Self.Name {
			files = slices.DeleteFunc(slices.Clone(last.Unshared), func(u hostreport.Unshared) bool {
				return u.Host != h.Self.Name
			})
		}
		for _, u := range files {
			u.Host = h.Self.Name
			all = append(all, u)
		}
	}
	return all
}

// addUnshared adds the marks of unshared files. A file that the cluster has got meanwhile keeps its name.
func (m marks) addUnshared(files []hostreport.Unshared) {
	for _, u := range files {
		m[u.Mark] = cmp.Or(m[u.Mark], fmt.Sprintf("%.100s (only on %s)", Secret(u.Secret), u.Host))
	}
}
