package schema

import (
	"encoding/json"
	"slices"
	"time"
)

// JobRecord is a job. Its key has the ID. The members of the type json.RawMessage are in the API's
// form, and the store does not interpret them.
type JobRecord struct {
	Header
	Kind    string      `json:"kind"`
	Volumes []JobVolume `json:"volumes"`
	// Origin is the snapshot that the job clones, or nil.
	Origin *JobVolume `json:"origin,omitempty"`
	// Creates says that the job creates its volume.
	Creates bool `json:"creates,omitempty"`
	// Related has the IDs of the volumes from which the job's volumes descend.
	Related []string `json:"related,omitempty"`
	// Store is the URL of the store in which the job creates its volume, or to which it moves it.
	Store   string          `json:"store,omitempty"`
	Request json.RawMessage `json:"request"`
	Creator JobCreator      `json:"creator"`
	// Target names the job's backup target. Apart gives the job a queue for that target, in place of the volume's.
	Target string `json:"target,omitempty"`
	Apart  bool   `json:"apart,omitempty"`
	// Policy names the policy that has created the job, or is "".
	Policy string `json:"policy,omitempty"`
	// Yields says that a later job cancels this job, instead of being refused because of it.
	Yields bool `json:"yields,omitempty"`
	// OfGuest says that only an owner with the kind jobkind.Guest can do the job.
	OfGuest bool `json:"of_guest,omitempty"`
	// Tries names a target without which the job can do, but which its owner should have.
	Tries string `json:"tries,omitempty"`
	// ByCaller reserves the job for its creator at first.
	ByCaller bool `json:"by_caller,omitempty"`
	// DeadlineSeconds is the TTL of the job's deadline; 0 if the job has none.
	DeadlineSeconds int64 `json:"deadline_seconds,omitempty"`
	// Generation is the cluster generation in which the job was created.
	Generation uint64 `json:"life,omitempty"`

	// Attempts counts the owners that may have changed something, and Lost those of them whose
	// claims have expired. Claimed says that the last owner has not given the job back.
	Attempts   int    `json:"attempts,omitempty"`
	Lost       int    `json:"lost,omitempty"`
	Claimed    bool   `json:"claimed,omitempty"`
	Owner      string `json:"owner,omitempty"`
	Cancelling bool   `json:"cancelling,omitempty"`
	// OwnerRole, OwnerHost and OwnerPID say for programs what Owner says for users.
	OwnerRole string `json:"owner_role,omitempty"`
	OwnerHost string `json:"owner_host,omitempty"`
	OwnerPID  int    `json:"owner_pid,omitempty"`
	// WaitsFor is why the last owner has given the job back.
	WaitsFor string          `json:"waits_for,omitempty"`
	Progress json.RawMessage `json:"progress,omitempty"`
	Notices  json.RawMessage `json:"notices,omitempty"`

	// Outcome is "" until the job has ended. EndedBy is the claim whose report has ended the job.
	Outcome string          `json:"outcome,omitempty"`
	EndedBy string          `json:"ended_by,omitempty"`
	Result  json.RawMessage `json:"result,omitempty"`
	Problem string          `json:"problem,omitempty"`
	Detail  string          `json:"detail,omitempty"`

	// CreatedAt, StartedAt and EndedAt are wall-clock times, for display only.
	CreatedAt time.Time `json:"created_at"`
	StartedAt time.Time `json:"started_at,omitzero"`
	EndedAt   time.Time `json:"ended_at,omitzero"`
}

// QueueIDs returns the IDs of the queues in which the job is until it ends. A job that creates a
// volume is also in a queue for the name.
func (j *JobRecord) QueueIDs() []string {
	if j.Apart {
		return []string{TargetQueue(j.Target, j.Volumes[0].VolumeID)}
	}
	var ids []string
	for _, v := range j.Volumes {
		ids = append(ids, v.VolumeID)
	}
	if j.Creates {
		ids = append(ids, "new/"+j.Volumes[0].Name)
	}
	return ids
}

// TargetQueue returns the ID of the queue for the jobs on a volume's backups in a target.
func TargetQueue(target, volumeID string) string { return "target/" + target + "/" + volumeID }

// Volume returns the job's volume with this ID, or nil.
func (j *JobRecord) Volume(id string) *JobVolume {
	if i := slices.IndexFunc(j.Volumes, func(v JobVolume) bool { return v.VolumeID == id }); i >= 0 {
		return &j.Volumes[i]
	}
	return nil
}

// JobVolume is a volume of a job, and the job's snapshot of that volume, as they were named when
// the job was created. A volume or a snapshot that the job creates gets the ID that is recorded here.
type JobVolume struct {
	VolumeID   string `json:"volume_id"`
	Name       string `json:"name"`
	SnapshotID string `json:"snapshot_id,omitempty"`
	Snapshot   string `json:"snapshot,omitempty"`
	SizeBytes  int64  `json:"size_bytes,omitempty"`
}

// JobCreator is the client that has created a job. It has no name without authentication.
type JobCreator struct {
	Name   string   `json:"name,omitempty"`
	Groups []string `json:"groups,omitempty"`
	Admin  bool     `json:"admin,omitempty"`
}

// JobOwnerRecord is the claim on a job. It is never rewritten, and expires with the owner's lease.
type JobOwnerRecord struct {
	Header
	ClaimID string `json:"claim_id"`
	// Caller is the name of the client that has claimed the job.
	Caller string `json:"caller,omitempty"`
	// Agent says that the caller is a daemon, which has no rights of its own on the job's volumes.
	Agent bool `json:"agent,omitempty"`
}

// JobQueueRecord lists the unfinished jobs of a volume, in the order of their creation.
type JobQueueRecord struct {
	Header
	Jobs []QueuedJobRecord `json:"jobs"`
}

// QueuedJobRecord is a job in a queue.
type QueuedJobRecord struct {
	JobID string `json:"job_id"`
	Kind  string `json:"kind"`
	// Long lets later jobs run beside this job. Locks keeps all other writers from the volume.
	Long  bool `json:"long,omitempty"`
	Locks bool `json:"locks,omitempty"`
}

// Lock returns the job that has locked the volume, or nil. Such a job is alone in its queue.
func (q *JobQueueRecord) Lock() *QueuedJobRecord {
	if len(q.Jobs) > 0 && q.Jobs[0].Locks {
		return &q.Jobs[0]
	}
	return nil
}

// Ahead returns the first job that must end before the job with this ID can run, or nil.
func (q *JobQueueRecord) Ahead(jobID string) *QueuedJobRecord {
	for i := range q.Jobs {
		switch one := &q.Jobs[i]; {
		case one.JobID == jobID:
			return nil
		case !one.Long:
			return one
		}
	}
	return nil
}

// JobAgentRecord says which jobs a daemon's agent takes. It expires with the daemon's lease.
type JobAgentRecord struct {
	Header
	Kinds        []string      `json:"kinds"`
	Stores       []string      `json:"stores,omitempty"`
	TargetErrors []TargetError `json:"target_errors,omitempty"`
}

// TargetError says why an agent can't use a backup target, or can only read it.
type TargetError struct {
	Target   string `json:"target"`
	DaemonID string `json:"daemon_id"`
	Detail   string `json:"detail"`
	Readable bool   `json:"readable,omitempty"`
}
