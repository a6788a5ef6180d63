package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/copies"
)

// EachCopy calls f for each copy of a volume's first part whose daemon is up, one after the other. It returns
// an error unless f has succeeded for a copy, or no disk has its copy any more.
func (c *Cluster) EachCopy(ctx context.Context, volumeID string, f func(*copies.Client) error) error {
	key, config := c.Daemons.Proof()
	set, err := apicall.Answer[openapi.CopySet](c.API.ChangeCopiesWithResponse(apiclient.Repeatable(ctx), volumeID,
		openapi.ChangeCopiesRequest{ClientLevel: release.ClientLevel, ClientKey: key}))
	if err != nil {
		return err
	}
	read := false
	for i := range set.Copies {
		at := &set.Copies[i]
		if at.State == openapi.CopyLost {
			continue
		}
		failed := errors.New("the daemon is down")
		if at.State != openapi.CopyDown {
			client := copies.NewClient(copies.ClientOptions{Disk: at.DiskID, Copy: at.CopyID, Address: at.Address, Grant: set.Grant, TLS: config})
			failed = f(client)
			_ = client.Close() // it was only read
		}
		if read = read || failed == nil; failed != nil && !errors.Is(failed, copies.ErrNoCopy) {
			err = cmp.Or(err, fmt.Errorf("read the copy on %s: %w", at.DaemonID, failed))
		}
	}
	if read {
		return nil
	}
	return err
}
