package manager

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"filippo.io/age"
	"golang.org/x/text/unicode/norm"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/smallfile"
)

const (
	kitVersion = 1
	// maxKit is in bytes.
	maxKit = 16 << 20
)

// Kit is a recovery kit: what a cluster can't get back from its backups. Its file is JSON, encrypted by age with a
// passphrase.
type Kit struct {
	c     kitContent
	lacks []string // see Lacks
}

type kitContent struct {
	V           int         `json:"v"`
	Made        time.Time   `json:"made_at"`
	Authorities authorities `json:"authorities"`
	// Access has the revocations, without which the authority would revive revoked certificates.
	Access access            `json:"access"`
	Files  map[Secret][]byte `json:"files"`
	// Hosts have only their names and keys, which a new cluster revokes.
	Hosts        []record `json:"hosts"`
	Policy       Policy   `json:"policy"`
	BackupTarget string   `json:"backup_target,omitempty"`
	// Generation is the cluster's. The kits of 0.12.0 lack it, as do the folders of that release's backups.
	Generation int64 `json:"generation,omitempty"`
	// Lost names the keys that only older kits have; see Dropped.
	Lost []kitKeyEntry `json:"lost,omitempty"`
}

// Made returns when the kit was made.
func (k *Kit) Made() time.Time { return k.c.Made }

// Lacks names the secrets that a new kit could not get, because only other hosts have them.
func (k *Kit) Lacks() []string { return k.lacks }

// Secrets returns the kit's secrets, sorted.
func (k *Kit) Secrets() []Secret { return slices.Sorted(maps.Keys(k.c.Files)) }

// Unusable returns an error for each file that no cluster would take, such as a host's own draft.
func (k *Kit) Unusable() (errs []error) {
	for _, secret := range k.Secrets() {
		if _, err := secret.keyIn(k.c.Files[secret]); err != nil {
			errs = append(errs, fmt.Errorf("no cluster will take the kit's file of %s: %w", secret, err))
		}
	}
	return errs
}

// Seal writes the kit's file. The passphrase is in UTF-8.
func (k *Kit) Seal(to io.Writer, passphrase string) error {
	recipient, err := age.NewScryptRecipient(norm.NFC.String(passphrase))
	if err != nil {
		return err
	}
	sealed, err := age.Encrypt(to, recipient)
	if err != nil {
		return err
	}
	return cmp.Or(json.NewEncoder(sealed).Encode(k.c), sealed.Close())
}

// OpenKit reads a kit's file. It asks for the passphrase only if the file can be a kit.
func OpenKit(path string, passphrase func() ([]byte, error)) (*Kit, error) {
	sealed, err := smallfile.Read(path, maxKit)
	if err != nil {
		return nil, fmt.Errorf("read the kit: %w", err)
	}
	noKit := fault.WithHint(fmt.Errorf("%s is damaged, or no recovery kit", path),
		"name a whole copy of the file that `graven cluster kit create` has written")
	if !bytes.HasPrefix(sealed, []byte("age-encryption.org/")) {
		return nil, noKit
	}
	typed, err := passphrase()
	if err != nil {
		return nil, err
	}
	var keys []age.Identity
	for _, spelling := range spellings(typed) {
		key, err := age.NewScryptIdentity(spelling)
		if err != nil {
			return nil, err
		}
		keys = append(keys, key)
	}
	plain, err := age.Decrypt(bytes.NewReader(sealed), keys...)
	if _, isWrong := errors.AsType[*age.NoIdentityMatchError](err); isWrong {
		return nil, fault.WithHint(fmt.Errorf("the passphrase does not open %s", path),
			"nothing was changed; repeat the command with the passphrase of this kit")
	} else if err != nil {
		return nil, noKit
	}
	content, err := io.ReadAll(plain)
	if err != nil {
		return nil, noKit
	}
	k, err := parseKit(content)
	if err != nil {
		return nil, fmt.Errorf("can't use the kit %s: %w", path, err)
	}
	return k, nil
}

func parseKit(content []byte) (*Kit, error) {
	var k Kit
	err := json.Unmarshal(content, &k.c)
	if k.c.V > kitVersion {
		return nil, fmt.Errorf("it has format %d, and this program knows %d: upgrade this host", k.c.V, kitVersion)
	}
	_, ofGraven := identity.ParseAuthority(k.c.Authorities.Graven)
	_, ofEtcd := identity.ParseAuthority(k.c.Authorities.Etcd)
	for secret := range k.c.Files {
		_, badName := secret.File()
		err = cmp.Or(err, badName)
	}
	return &k, cmp.Or(err, ofGraven, ofEtcd, k.c.Policy.Check())
}

// Extract writes the authority and the secrets to a new folder, as a member has them in its settings.
func (k *Kit) Extract(dir string) error {
	a := k.c.Authorities
	files := map[string][]byte{
		gravenAuthority + "/ca.crt": a.Graven.Cert, gravenAuthority + "/ca.key": a.Graven.Key,
		etcdAuthority + "/ca.crt": a.Etcd.Cert, etcdAuthority + "/ca.key": a.Etcd.Key,
	}
	for secret, content := range k.c.Files {
		file, _ := secret.File() // parseKit has checked it
		files[file] = content
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	for file, content := range files {
		path := filepath.Join(dir, strings.TrimPrefix(file, machine.SettingsDir))
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		if err := os.WriteFile(path, content, 0o600); err != nil {
			return err
		}
	}
	return nil
}
