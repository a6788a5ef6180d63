package e2e

import (
	"testing"

	sdk "github.com/gravenio/graven"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/copies"
)

// CopyUser is a client that asks for store grants and uses them itself.
type CopyUser struct {
	T     *testing.T
	api   *openapi.ClientWithResponses
	reach *sdk.Daemons
}

// NewCopyUser returns a user with the certificate of this name.
func NewCopyUser(t *testing.T, c *Dev, name string) *CopyUser {
	t.Helper()
	client := Observer{t, c.API, c.Files(name)}.Client()
	return &CopyUser{t, client.API(), client.Daemons}
}

// Grant asks the API for a volume's copies, and for a grant to use them.
func (u *CopyUser) Grant(volume string, r openapi.ChangeCopiesRequest) (*openapi.CopySet, error) {
	r.ClientLevel = release.ClientLevel
	r.ClientKey, _ = u.reach.Proof()
	rsp, err := apicall.Checked(u.api.ChangeCopiesWithResponse(u.T.Context(), volume, r))
	if err != nil {
		return nil, err
	}
	return rsp.JSON200, nil
}

// Open returns a client of a copy, which shows the grant.
func (u *CopyUser) Open(at openapi.VolumeCopy, grant string) *copies.Client {
	_, config := u.reach.Proof()
	client := copies.NewClient(copies.ClientOptions{Disk: at.DiskID, Copy: at.CopyID, Address: at.Address, Grant: grant, TLS: config})
	u.T.Cleanup(func() { _ = client.Close() })
	return client
}
