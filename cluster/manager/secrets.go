package manager

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/auth/masterkey"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/smallfile"
	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/server/notify"
)

// A secret is a file that the managers hand to each other. The cluster's access lists only its hash. The members
// have the content, and each host that needs the secret fetches it from a member (secretfiles.go).

const (
	pathGiveSecret = pathAccess + "/give-secret"
	pathTakeSecret = pathAccess + "/take-secret"
	pathSecret     = pathAccess + "/secret"

	maxSecret = smallfile.MaxSecret
)

// SecretKind says where a secret's file is, and which hosts get it.
type SecretKind string

// The kinds of secrets. All hosts get the file of a backup target, and only members get the others.
const (
	Target      SecretKind = "target"
	MasterKey   SecretKind = "master key"
	Destination SecretKind = "destination"
)

// Secret names a secret, as KIND/NAME.
type Secret string

// Named returns the secret of this kind with a name.
func (k SecretKind) Named(name string) Secret { return Secret(string(k) + "/" + name) }

func (s Secret) split() (SecretKind, string) {
	kind, name, _ := strings.Cut(string(s), "/")
	return SecretKind(kind), name
}

// String returns the words for messages.
func (s Secret) String() string { return strings.Replace(string(s), "/", " ", 1) }

// File returns where a host has the secret. It fails for an invalid name, and for a kind of a later release.
func (s Secret) File() (string, error) {
	switch kind, name := s.split(); kind {
	case Target:
		return targetfile.Default.Path(name), targetfile.CheckName(name)
	case MasterKey:
		return masterkey.DefaultFolder.Path(name), masterkey.CheckName(name)
	case Destination:
		return notify.DefaultFolder.Path(name), notify.CheckName(name)
	}
	return "", fmt.Errorf("this release does not know %.80q", s)
}

func (s Secret) isFor(seated bool) bool {
	kind, _ := s.split()
	return seated || kind == Target
}

// keyIn returns the hash of the part of a content that must never change, because data is encrypted with it.
func (s Secret) keyIn(content []byte) (string, error) {
	kind, name := s.split()
	if kind == MasterKey {
		key, err := masterkey.Parse(content)
		return hashOf(key), err
	}
	if kind == Destination { // it encrypts nothing
		_, err := notify.Parse(name, content)
		return "", err
	}
	f, err := targetfile.Parse(name, content)
	if err != nil {
		return "", err
	}
	return hashOf([]byte(f.Identity)), nil
}

// edition is the state of a secret. It counts the changes, so that copies can be merged without a clock.
type edition struct {
	Changes uint   `json:"changes"`
	SHA256  string `json:"sha256,omitempty"`     // of the file; "" if the secret was removed
	Key     string `json:"key_sha256,omitempty"` // see keyIn
}

type editions map[Secret]edition

func (e editions) merge(other editions) editions {
	merged := editions{}
	maps.Copy(merged, e)
	for s, theirs := range other {
		if cmp.Or(cmp.Compare(theirs.Changes, e[s].Changes), cmp.Compare(theirs.SHA256, e[s].SHA256)) > 0 {
			merged[s] = theirs
		}
	}
	return merged
}

type secretRequest struct {
	Secret  Secret `json:"secret"`
	Content []byte `json:"content,omitempty"`
}

// Secrets returns the sorted names of the cluster's secrets of a kind.
func (h *Host) Secrets(ctx context.Context, of SecretKind) ([]string, error) {
	a, err := ask[access](ctx, h, pathAccess, accessRequest{})
	names := []string{}
	for s, e := range a.Secrets {
		if kind, name := s.split(); kind == of && e.SHA256 != "" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, err
}

// GiveSecret hands a file to all hosts that need it, now and later. late names those that don't have it yet.
func (h *Host) GiveSecret(ctx context.Context, s Secret, content []byte) (late []string, _ error) {
	if len(content) > maxSecret {
		return nil, fault.Invalidf("the file of %s has %d bytes: must have at most %d", s, len(content), maxSecret)
	}
	_, late, err := h.changeAccess(ctx, pathGiveSecret, secretRequest{s, content})
	return late, err
}

// TakeSecret has all hosts delete a file. late names those that have not confirmed that yet.
func (h *Host) TakeSecret(ctx context.Context, s Secret) (late []string, _ error) {
	_, late, err := h.changeAccess(ctx, pathTakeSecret, secretRequest{Secret: s})
	return late, err
}

// giveSecret stores the file before it lists the secret, so that some member has each listed secret.
func (s *service) giveSecret(ctx context.Context, etcd *registry, r secretRequest) (changed, error) {
	file, badName := r.Secret.File()
	key, badContent := r.Secret.keyIn(r.Content)
	if err := cmp.Or(badName, badContent); err != nil {
		return changed{}, refuse("check the name and the file", "%.100s can't be added: %s", r.Secret, err)
	}
	return s.changeSecret(ctx, etcd, r.Secret, func(old edition) (edition, error) {
		if old.SHA256 == "" && old.Key != "" && old.Key != key {
			return old, refuse("choose another name", "%s was destroyed, and its name takes no other key", r.Secret)
		}
		present, _ := s.readSecret(file) // or else there is no key to lose
		if own, err := r.Secret.keyIn(present); old.Key != "" && old.Key != key || err == nil && own != key {
			remedy := "choose another name"
			if old.Key == key {
				remedy = "move " + file + " away on this member, and repeat the command"
			}
			return old, refuse(remedy, "%s exists already, with another key", r.Secret)
		}
		return edition{SHA256: hashOf(r.Content), Key: key}, s.writeSecret(file, r.Content)
	})
}

func (s *service) takeSecret(ctx context.Context, etcd *registry, r secretRequest) (changed, error) {
	var key string
	answer, err := s.changeSecret(ctx, etcd, r.Secret, func(old edition) (edition, error) {
		if old.Changes == 0 {
			return old, refuse("check the name", "the cluster has no %.100s", r.Secret)
		}
		key = old.Key
		if kind, _ := r.Secret.split(); kind == MasterKey {
			// The name stays bound to its key: an unavailable member would wrap with that key in place of a new one.
			return edition{Key: old.Key}, nil
		}
		return edition{}, nil
	})
	if err != nil {
		return answer, err
	}
	return answer, etcd.strikeKitKey(ctx, r.Secret, key)
}

// changeSecret holds the machine's lock, so that this host does not act on the former edition meanwhile.
func (s *service) changeSecret(
	ctx context.Context, etcd *registry, secret Secret, decide func(old edition) (edition, error),
) (answer changed, _ error) {
	unlock, err := s.Machine.Lock(ctx)
	if err != nil {
		return answer, err
	}
	defer unlock()
	v, err := etcd.view(ctx)
	if err != nil {
		return answer, err
	}
	all, err := etcd.updateAccess(ctx, func(all *records) (access, error) {
		old := all.access.Secrets.merge(s.readEditions(secretsFile))[secret] // etcd may have been restored
		next, err := decide(old)
		next.Changes = old.Changes + 1
		answer.Added = access{Secrets: editions{secret: next}}
		if err == nil && old.Changes == 0 {
			err = all.access.checkSize(maxGranted)
		}
		return all.access.merge(answer.Added), err
	})
	if err != nil {
		return answer, err
	}
	taken := answer.Added.Secrets[secret].SHA256 == "" // a former member may still have it
	for _, one := range v.hosts() {
		if _, seated := memberAt(v.members, one.Self.Address); taken || secret.isFor(seated) {
			answer.Hosts = append(answer.Hosts, one.Self)
		}
	}
	s.Logger.Info("changed a secret of the cluster", "secret", secret.String(), "removed", taken)
	return answer, s.installAccess(all.access)
}

// sendSecret returns a listed secret to a present host that needs it.
func (s *service) sendSecret(r *http.Request, secret Secret) ([]byte, error) {
	p, err := s.caller(r)
	if err != nil {
		return nil, err
	}
	etcd, _, err := s.registry()
	if err != nil {
		return nil, err
	}
	v, err := etcd.view(r.Context())
	if err != nil {
		return nil, err
	}
	_, seated := memberAt(v.members, v.byName[p.name].Self.Address)
	file, err := secret.File()
	if err != nil || !v.knows(p) || !secret.isFor(seated) {
		return nil, refuse("", "%.100s is not for the host %s", secret, p.name)
	}
	content, err := s.readSecret(file)
	if err != nil || hashOf(content) != v.access.Secrets[secret].SHA256 {
		return nil, errors.New("its host lacks the file, too; start the other members, or add the file again")
	}
	return content, nil
}
