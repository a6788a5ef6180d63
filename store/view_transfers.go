package store

import (
	"context"
	"net"
	"slices"
	"strconv"

	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// TransferTaker is a process that waits for transfers: an agent or a gateway. Within a
// [JobScope], it gets only that job's upload.
type TransferTaker struct {
	DaemonID string
	Stores   []string // the folders and buckets that the agent reaches

	VolumeID, WriterID string // of a gateway
}

// TransferOffer is a transfer that a taker may accept.
type TransferOffer struct {
	TransferID string
	Key        string // with which the server connects
	// DaemonAddresses are in the network in which the taker should listen.
	DaemonAddresses []string
}

type transferRow struct {
	rec  *schema.TransferRecord
	made int64 // the etcd revision
}

// transferWaits returns the key under which AwaitChange waits for the transfers of a volume, or for all transfers.
func transferWaits(volumeID string) string { return schema.TableTransfers + "/" + volumeID }

func (t *tables) setTransfer(id string, rec *schema.TransferRecord, made int64) {
	if t.transfers == nil {
		t.transfers = map[string]transferRow{}
	}
	t.transfers[id] = transferRow{rec, made}
	t.Wake(transferWaits(rec.VolumeID))
	t.Wake(transferWaits(""))
}

func (t *tables) removeTransfer(id string) {
	if row, ok := t.transfers[id]; ok {
		delete(t.transfers, id)
		t.Wake(transferWaits(row.rec.VolumeID))
	}
}

// NextTransfer waits for the oldest transfer that the caller may accept. It returns nil when ctx ends.
func (v *View) NextTransfer(ctx context.Context, by TransferTaker) (offer *TransferOffer) {
	v.core.AwaitChange(ctx, transferWaits(by.VolumeID), func(_ *view.VolumeRow) bool {
		var oldest int64
		for id, row := range v.t.transfers {
			if (offer == nil || row.made < oldest) && v.t.takerOf(ctx, row.rec, &by) != "" {
				offer, oldest = &TransferOffer{
					id, row.rec.Key, v.t.daemonAddresses(row.rec.VolumeID, by.DaemonID),
				}, row.made
			}
		}
		return offer != nil || by.VolumeID != "" && v.t.Volumes[by.VolumeID] == nil
	})
	return offer
}

// takerOf returns the name under which the caller may accept a transfer, or "".
func (t *tables) takerOf(ctx context.Context, rec *schema.TransferRecord, by *TransferTaker) (name string) {
	v := t.Volumes[rec.VolumeID]
	var jobID string
	if c := jobs.ClaimIn(ctx); c != nil {
		jobID = c.JobID
	}
	switch {
	case rec.Owner != nil, rec.JobID != jobID:
	case rec.JobID != "":
		name = "the job's owner"
	case rec.Target != "":
		if t.isAgent(ctx, by) && t.jobs.HasTarget(by.DaemonID, rec.Target) {
			name = "agent " + by.DaemonID
		}
	case v == nil || v.Rec == nil || t.Logs[v.Rec.LogID] == nil:
	case by.DaemonID != "":
		if t.agentReads(ctx, v.Rec, by) {
			name = "agent " + by.DaemonID
		}
	case by.VolumeID == rec.VolumeID && (rec.Urgent || v.Rec.IsMoving() || !v.Rec.UsesStoreDisks()):
		// a gateway's host has guests to serve
		l := t.Logs[v.Rec.LogID]
		if p, ok := caller.In(ctx); l.Writer != nil && l.Writer.Rec.WriterID == by.WriterID &&
			(!ok || records.IsOwnedBy(l.Rec, p)) {
			name = "the volume's gateway"
		}
	}
	if slices.Contains(rec.Skip, name) {
		return ""
	}
	return name
}

// isAgent reports whether the caller is the agent that it names.
func (t *tables) isAgent(ctx context.Context, by *TransferTaker) bool {
	d := t.Daemons[by.DaemonID]
	return d != nil && d.Rec != nil && view.CheckDaemonCaller(ctx, d.Rec, by.DaemonID) == nil
}

// agentReads reports whether the caller is this agent, and can read all stores of a volume. A daemon
// with a replica or a copy of the volume has the right to read the volume's copies.
func (t *tables) agentReads(ctx context.Context, v *schema.VolumeRecord, by *TransferTaker) bool {
	l := t.Logs[v.LogID].Rec
	if !t.isAgent(ctx, by) {
		return false
	}
	holds := slices.Contains(t.copies.CopyHolders(v.LogID, l), by.DaemonID) ||
		slices.ContainsFunc(l.Replicas, func(r schema.ReplicaRecord) bool { return r.DaemonID == by.DaemonID })
	return !slices.ContainsFunc(v.Stores, func(st VolumeStore) bool {
		if st.URL == ClusterStore {
			return !holds
		}
		return !jobs.ReachesAll(by.Stores, []string{st.URL})
	})
}

// daemonAddresses returns the address of an agent's own daemon, and those of a volume's replicas.
func (t *tables) daemonAddresses(volumeID, daemonID string) (all []string) {
	ids := []string{daemonID}
	if v := t.Volumes[volumeID]; v != nil && v.Rec != nil && t.Logs[v.Rec.LogID] != nil {
		for _, r := range t.Logs[v.Rec.LogID].Rec.Replicas {
			ids = append(ids, r.DaemonID)
		}
	}
	for _, id := range ids {
		if d := t.Daemons[id]; d != nil && d.Rec != nil {
			all = append(all, net.JoinHostPort(d.Rec.Addresses.TCPAddr, strconv.Itoa(d.Rec.Addresses.TCPPort)))
		}
	}
	return all
}
