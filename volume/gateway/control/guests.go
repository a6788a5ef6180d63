package control

import (
	"fmt"

	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/openapi"
)

// GuestError means that a guest, or a disk of the kernel, may use a volume although no gateway serves it.
type GuestError struct {
	Volume string
	Host   string // where the guest may be
	Source string // the other host of a migration
	Use    hostlist.Use
}

func (e *GuestError) Error() string {
	switch e.Use {
	case hostlist.Migrating:
		return fmt.Sprintf("volume %s is being migrated from host %s to %s, so a guest may be connected to it", e.Volume, e.Source, e.Host)
	case hostlist.Unknown:
		return fmt.Sprintf("the gateway of volume %s on host %s has ended unexpectedly, so a guest or an attached disk there may still use the volume", e.Volume, e.Host)
	default:
		return fmt.Sprintf("volume %s has a guest or an attached disk on host %s, which waits for its gateway", e.Volume, e.Host)
	}
}

// NoGuest returns a [GuestError] unless a command may change or delete a volume's disk. A gateway that has the log's lease counts as crashed, since
// a running one keeps the command out anyway. see says what the command sees of the clients on a host.
func NoGuest(v *openapi.Volume, see func(hostlist.Entry) hostlist.Sight) error {
	crashed := ""
	if w := v.Log.Writer; w != nil && w.Name == GatewayName {
		crashed = w.Host
	} else if v.LostGateway != nil {
		crashed = v.LostGateway.Host
	}
	list := hostlist.List{Entries: entries(v.Hosts)}
	host, use := list.User(crashed, see)
	if use == hostlist.Unused {
		return nil
	}
	return &GuestError{Volume: v.Name, Host: host, Source: list.Entries[0].Host, Use: use}
}

func entries(hosts []openapi.VolumeHost) (all []hostlist.Entry) {
	for _, e := range hosts {
		all = append(all, hostlist.Entry{ID: e.EntryID, Host: e.Host, Pinned: e.Pinned, Kept: e.Kept, Socket: e.Socket, Tenure: tenureOf(e.Tenure)})
	}
	return all
}
