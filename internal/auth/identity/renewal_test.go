package identity

import (
	"log/slog"
	"testing"
	"time"
)

// The issuer's clock is ahead, or the certificate is deployed before its first day.
func TestEarlyCertificateIsUsedOnceItIsValid(t *testing.T) {
	t.Parallel()
	ca, root := newAuthority(t)
	p := newParty(t, root.Cert, issue(t, ca, RoleClient, "alice", 0))
	loaded := p.load(slog.New(slog.DiscardHandler))
	before, renewed := loaded.Key(), issue(t, ca, RoleClient, "alice", 0)
	loaded.now = func() time.Time { return time.Now().Add(-2 * backdated) }
	p.write(p.files.Cert, renewed.Cert)
	p.write(p.files.Key, renewed.Key)
	if loaded.Key() != before {
		t.Error("it is used before it is valid")
	}
	if loaded.now = time.Now; loaded.Key() == before {
		t.Error("it is not used when it is valid")
	}
}

func TestCurrentClientChangesWithTheFiles(t *testing.T) {
	t.Parallel()
	ca, root := newAuthority(t)
	_, next := newAuthority(t)
	p := newParty(t, root.Cert, issue(t, ca, RoleClient, "alice", 0))
	loaded := p.load(slog.New(slog.DiscardHandler))
	before := loaded.CurrentClient()
	if loaded.CurrentClient() != before {
		t.Error("it has changed without a reason")
	}
	if p.write(p.files.CA, next.Cert); loaded.CurrentClient().RootCAs.Equal(before.RootCAs) {
		t.Error("it has the old authority")
	}
}
