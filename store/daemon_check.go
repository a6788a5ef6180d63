package store

import (
	"regexp"
	"slices"

	"github.com/gravenio/graven/internal/labels"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/rollback"
)

var hostPattern = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9.:%_-]{0,252})$`)

// Limits on what a daemon may report.
const (
	maxLabels     = 64
	maxLabelValue = 255
	maxNames      = 16
)

func (r *RegisterRequest) check() error {
	if err := refuse.CheckID("daemon_id", r.DaemonID); err != nil {
		return err
	}
	if err := refuse.CheckUUID("pool_id", r.PoolID); err != nil {
		return err
	}
	if r.Incarnation == 0 || r.Incarnation > MaxEpoch {
		return refuse.Invalid("incarnation", "must be 1 to %d", MaxEpoch)
	}
	if err := checkAddresses(r.Addresses); err != nil {
		return err
	}
	if r.Capacity < 1 || r.Capacity > MaxBytes {
		return refuse.Invalid("capacity_bytes", "must be 1 to %d, not %d", MaxBytes, r.Capacity)
	}
	if r.Free < 0 || r.Free > r.Capacity {
		return refuse.Invalid("free_bytes", "must be 0 to capacity_bytes (%d), not %d", r.Capacity, r.Free)
	}
	if !slices.Contains([]string{"pmem", "file", "volatile"}, r.Media) {
		return refuse.Invalid("media", "must be pmem, file or volatile, not %q", refuse.Clip(r.Media))
	}
	if len(r.Transports) == 0 {
		return refuse.Invalid("transports", "must name at least one, such as tcp")
	}
	if err := checkNames("transports", r.Transports); err != nil {
		return err
	}
	if err := checkNames("flush_modes", r.FlushModes); err != nil {
		return err
	}
	if err := checkLabels(r.Labels); err != nil {
		return err
	}
	if len(r.Version) > records.MaxText {
		return refuse.Invalid("version", "must be at most %d bytes", records.MaxText)
	}
	if err := checkHealth(&r.Health); err != nil {
		return err
	}
	if err := checkTTL("lease_ttl_seconds", r.LeaseTTL); err != nil {
		return err
	}
	if err := checkInventory(r.Replicas); err != nil {
		return err
	}
	if err := rollback.CheckMark(r.Mark); err != nil {
		return err
	}
	return checkSeals(r.Replicas, r.Seals)
}

// checkSeals checks seals against the inventory that they belong to.
func checkSeals(replicas []ReplicaSummary, seals []SealReport) error {
	unsaid := make(map[string]struct{}, len(replicas))
	for _, r := range replicas {
		unsaid[r.ReplicaID] = struct{}{}
	}
	for _, s := range seals {
		if _, ok := unsaid[s.ReplicaID]; !ok {
			return refuse.Invalid("seals.replica_id", "%s must be one of replicas, once", refuse.Clip(s.ReplicaID))
		}
		delete(unsaid, s.ReplicaID)
		if s.SetVersion < 2 || s.SetVersion > MaxEpoch {
			return refuse.Invalid("seals.set_version", "must be 2 to %d, not %d", MaxEpoch, s.SetVersion)
		}
		if len(s.Set) < 1 || len(s.Set) > MaxReplicas {
			return refuse.Invalid("seals.set", "must name 1 to %d replicas, not %d", MaxReplicas, len(s.Set))
		}
		for i, id := range s.Set {
			if err := refuse.CheckUUID("seals.set", id); err != nil {
				return err
			}
			if slices.Contains(s.Set[:i], id) {
				return refuse.Invalid("seals.set", "names %s twice", id)
			}
		}
	}
	return nil
}

func checkHealth(h *Health) error {
	if h.Status == "" {
		h.Status = "ok"
	}
	if !slices.Contains([]string{"ok", "degraded", "read-only", "unreachable"}, h.Status) {
		return refuse.Invalid("health.status", "must be ok, degraded, read-only or unreachable, not %q",
			refuse.Clip(h.Status))
	}
	if len(h.Detail) > records.MaxText {
		return refuse.Invalid("health.detail", "must be at most %d bytes", records.MaxText)
	}
	return nil
}

func checkNames(field string, names []string) error {
	if len(names) > maxNames {
		return refuse.Invalid(field, "must be at most %d, not %d", maxNames, len(names))
	}
	for _, n := range names {
		if err := refuse.CheckID(field, n); err != nil {
			return err
		}
	}
	return nil
}

func checkLabels(all map[string]string) error {
	if len(all) > maxLabels {
		return refuse.Invalid("labels", "must be at most %d, not %d", maxLabels, len(all))
	}
	for k, v := range all {
		if !labels.IsKey(k) {
			return refuse.Invalid("labels", "name %q must be 1 to 63 of A-Z a-z 0-9 . _ / -", refuse.Clip(k))
		}
		if len(v) > maxLabelValue {
			return refuse.Invalid("labels."+k, "must be at most %d bytes", maxLabelValue)
		}
	}
	return nil
}

func checkInventory(replicas []ReplicaSummary) error {
	if len(replicas) > MaxInventory {
		return refuse.Invalid("replicas", "must be at most %d, not %d", MaxInventory, len(replicas))
	}
	seen := make(map[string]struct{}, len(replicas))
	for _, r := range replicas {
		if err := refuse.CheckUUID("replicas.replica_id", r.ReplicaID); err != nil {
			return err
		}
		if err := refuse.CheckUUID("replicas.log_id", r.LogID); err != nil {
			return err
		}
		if r.Bytes < 0 || r.Bytes > MaxBytes {
			return refuse.Invalid("replicas.bytes", "must be 0 to %d, not %d", MaxBytes, r.Bytes)
		}
		if len(r.Damage) > records.MaxText {
			return refuse.Invalid("replicas.damage", "must be at most %d bytes, not %d", records.MaxText, len(r.Damage))
		}
		if _, twice := seen[r.ReplicaID]; twice {
			return refuse.Invalid("replicas.replica_id", "%s is listed twice", r.ReplicaID)
		}
		seen[r.ReplicaID] = struct{}{}
	}
	return nil
}
