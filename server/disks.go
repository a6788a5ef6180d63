package server

import (
	"context"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// DrainDisk implements api.StrictServerInterface.
func (s *Server) DrainDisk(ctx context.Context, r api.DrainDiskRequestObject) (api.DrainDiskResponseObject, error) {
	if err := s.store.DrainDisk(ctx, r.DaemonID, r.Number, r.Body.Draining); err != nil {
		return nil, err
	}
	return api.DrainDisk204Response{}, nil
}

// ForgetDisk implements api.StrictServerInterface.
func (s *Server) ForgetDisk(ctx context.Context, r api.ForgetDiskRequestObject) (api.ForgetDiskResponseObject, error) {
	if err := s.store.ForgetDisk(ctx, r.DaemonID, r.Number); err != nil {
		return nil, err
	}
	return api.ForgetDisk204Response{}, nil
}

func daemonStores(all []store.DaemonDisk) (out []openapi.DaemonStore) {
	for i := range all {
		out = append(out, *daemonStore(&all[i]))
	}
	return out
}

// taskDisk splits the name of a task's disk. The number is 0 for the first disk.
func taskDisk(name string) (daemonID string, number int) {
	if daemonID, number = store.SplitDiskName(name); number == 1 {
		number = 0
	}
	return daemonID, number
}

// shownUnlisted is how many copies that no volume lists are shown of a daemon.
const shownUnlisted = 100

func daemonStore(d *store.DaemonDisk) *openapi.DaemonStore {
	if d == nil {
		return nil
	}
	var unlisted []openapi.UnlistedCopy
	var bytes int64
	for _, c := range d.Unlisted {
		bytes += c.Bytes
		if len(unlisted) < shownUnlisted {
			unlisted = append(unlisted, openapi.UnlistedCopy{CopyID: c.CopyID, VolumeID: c.VolumeID, Bytes: c.Bytes})
		}
	}
	var weight *float64
	if d.Weight != 0 || d.ZeroWeight {
		weight = &d.Weight
	}
	return &openapi.DaemonStore{
		Unlisted: unlisted, UnlistedCount: int32(len(d.Unlisted)), UnlistedBytes: bytes, Number: d.Number, Draining: d.Draining,
		DiskID: d.DiskID, Address: d.Address, Dir: d.Dir, Place: d.Place, Volatile: d.Volatile, Weight: weight,
		SizeBytes: d.SizeBytes, UsedBytes: d.UsedBytes, FreeBytes: d.FreeBytes, Error: d.Error, Unreachable: d.Unreachable,
		CopyCount: int32(d.Copies), VolumeCount: int32(d.Volumes), DamagedCount: int32(d.Damaged), ReportedAt: d.ReportedAt.UTC(),
	}
}

func isOn(daemonID, disk string) bool {
	id, _ := store.SplitDiskName(disk)
	return id == daemonID
}
