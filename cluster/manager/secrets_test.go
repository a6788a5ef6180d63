package manager

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/auth/masterkey"
	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/server/notify"
	"github.com/gravenio/graven/test/await"
)

func newTargetFile(t *testing.T) targetfile.File {
	t.Helper()
	key, err := targetfile.NewKey()
	must(t, err)
	return targetfile.File{URL: "/backups", StoreID: "1", Identity: key.String()}
}

func (h *testHost) give(s Secret, content []byte, wantLate ...string) {
	h.t.Helper()
	late, err := h.GiveSecret(h.t.Context(), s, content)
	if must(h.t, err); !slices.Equal(late, wantLate) {
		h.t.Errorf("%s is late on %q, want %q", s, late, wantLate)
	}
}

// awaitSecret waits until the host has a content, or no file for nil.
func (h *testHost) awaitSecret(s Secret, want []byte) {
	h.t.Helper()
	file, _ := s.File()
	await.Until(h.t, fmt.Sprint(h.name, " follows ", s), func() bool {
		got, _ := h.Machine.Read(file)
		return bytes.Equal(got, want)
	})
}

func TestSecretsReachTheirHosts(t *testing.T) {
	skipShort(t)
	s, ctx := newSite(t), t.Context()
	h1 := s.cluster(1, DefaultPolicy())[0]
	target, master, file, key := Target.Named("far"), MasterKey.Named("k"), newTargetFile(t), masterkey.New()
	h1.give(target, file.Encode())
	h1.give(master, key)
	h2, h3 := s.add(h1, "h2"), s.add(h1, "h3")
	h1.awaitVoters(h1, h2, h3)
	h4 := s.add(h1, "h4")
	h3.awaitSecret(master, key)
	h4.awaitSecret(target, file.Encode())
	c := h4.newClient(h4.ownTrust(), h4.address, false)
	defer c.close()
	if _, err := call[[]byte](ctx, c, h1.address, pathSecret, master); !isRefusal(err) {
		t.Errorf("a host without a seat asks for a master key: %v", err)
	}

	h4.PowerOff()
	file.AccessKeyID, file.SecretAccessKey = "id", "new-secret"
	h2.give(target, file.Encode(), "h4")
	h4.PowerOn()
	h4.awaitSecret(target, file.Encode())
	all, err := h1.etcdClient().Get(ctx, "/", clientv3.WithPrefix())
	must(t, err)
	for _, secret := range []string{file.Identity, file.SecretAccessKey, string(key[:64])} {
		if strings.Contains(fmt.Sprint(all.Kvs), secret) {
			t.Errorf("etcd has %s", secret)
		}
	}

	h1.dismiss(h3, false)
	h3.awaitLeft()
	h3.awaitSecret(target, nil)
	h4.awaitSecret(master, key)
	_, err = h4.TakeSecret(ctx, target)
	must(t, err)
	for _, h := range []*testHost{h1, h2, h4} {
		h.awaitSecret(target, nil)
	}
}

func TestDestinationIsReplacedAndRemoved(t *testing.T) {
	h, ops := newSite(t).cluster(1, DefaultPolicy())[0], Destination.Named("ops")
	for _, url := range []string{"http://127.0.0.1:1/a", "http://127.0.0.1:1/b"} {
		content := notify.Destination{Kind: notify.Slack, URL: url}.Encode()
		h.give(ops, content)
		h.awaitSecret(ops, content)
	}
	if _, err := h.GiveSecret(t.Context(), ops, []byte("kind: slack")); !isRefusal(err) {
		t.Errorf("a destination without a URL: %v", err)
	}
	_, err := h.TakeSecret(t.Context(), ops)
	must(t, err)
	h.awaitSecret(ops, nil)
}

func TestNoKeyIsLostToASecret(t *testing.T) {
	h, ctx := newSite(t).cluster(1, DefaultPolicy())[0], t.Context()
	master, key, own := MasterKey.Named("k"), masterkey.New(), masterkey.New()
	file, _ := master.File()
	h.give(master, key)
	h.give(Target.Named("far"), newTargetFile(t).Encode())
	for secret, c := range map[Secret][2]string{
		master:                   {string(own), "another key"},
		Target.Named("far"):      {string(newTargetFile(t).Encode()), "another key"},
		MasterKey.Named("../ca"): {string(own), "its name must"},
		MasterKey.Named("short"): {"password", "32 random bytes"},
	} {
		_, err := h.GiveSecret(ctx, secret, []byte(c[0]))
		wantError(t, err, c[1])
	}
	_, err := h.TakeSecret(ctx, Target.Named("near"))
	wantError(t, err, "no target near")
	_, err = h.TakeSecret(ctx, master)
	must(t, err)
	_, err = h.GiveSecret(ctx, master, own)
	wantError(t, err, "was destroyed")
	h.give(master, key)

	must(t, h.writeSecret(file, own))
	await.Until(t, "the manager reports the other file", func() bool {
		c, err := h.List(ctx)
		return err == nil && strings.Contains(c.Hosts[0].Problem, "differs from the cluster's master key k")
	})
	must(t, h.removeSecret(master, h.readEditions(heldFile)[master]))
	if h.read(file) != string(own) {
		t.Error("the operator's key was replaced")
	}
	must(t, h.writeSecret(file, key))
	must(t, h.Leave(ctx, false))
	if h.read(file) != string(key) {
		t.Error("the last host has not kept the key")
	}
}
