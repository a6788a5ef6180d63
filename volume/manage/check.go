package manage

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/internal/gateway"
	"github.com/gravenio/graven/volume/objects"
)

// DamagedObject is an object that no copy has intact. VOLUME/log/LSN stands for the end of the volume's log.
type DamagedObject struct {
	Object string `json:"object"`
	Place  string `json:"place"`
	Blocks int    `json:"blocks"`
	Detail string `json:"detail"`
}

// DamagedCopy is an object that is damaged or missing in one copy, and intact in another copy.
type DamagedCopy struct {
	DaemonID string `json:"daemon_id"`
	CopyID   string `json:"copy_id"`
	Object   string `json:"object"`
	Detail   string `json:"detail"`
}

// CheckResult is the result of [Manager.Check].
type CheckResult struct {
	Result
	Objects       int   // that were read
	Bytes         int64 // of these objects
	Damaged       []DamagedObject
	DamagedCopies []DamagedCopy

	record openapi.Volume
	inLog  *gateway.LogDamage // or nil
}

// Err returns an error of the kind [ErrDamaged] if anything is damaged, even in only one copy.
func (r *CheckResult) Err() error {
	switch {
	case r.inLog != nil:
		return fault.WithHint(fault.Mark(r.inLog, ErrDamaged), "%s", r.inLog.Remedy())
	case len(r.Damaged) > 0:
		return fault.Mark(damagedHint(&r.record, r.Damaged), ErrDamaged)
	case len(r.DamagedCopies) > 0:
		return fault.WithHint(fault.Mark(fmt.Errorf("the copy on %s has damaged or missing objects", r.DamagedCopies[0].DaemonID), ErrDamaged),
			"no data is lost: another copy has them, and they are being repaired from it; check again in a minute")
	}
	return nil
}

// Check reads all objects of a volume in every complete copy, also while guests use the volume.
// Damage is part of the result, and not an error of Check.
func (m *Manager) Check(ctx context.Context, name string) (_ *CheckResult, err error) {
	defer classify(ctx, &err)
	c := m.begin()
	v, err := findCurrent(ctx, c, name)
	if err == nil { // before the job, whose owner could not open the log during the gateway's grace
		v, err = afterCrashHere(ctx, c, v)
	}
	if err != nil {
		return nil, err
	}
	var r *CheckResult
	work := func(ctx context.Context, _ *openapi.Job) (_ *openapi.JobResult, err error) {
		if r, err = checkVolume(ctx, c, v); err != nil {
			return nil, err
		}
		return checked(r), nil
	}
	err = m.do(ctx, c, operation{
		request: openapi.JobRequest{Kind: openapi.JobCheck, Volume: v.VolumeID}, work: work,
		adopt: func(ctx context.Context, _ *openapi.Job) error { // a job's result may list only a part of the damage
			_, err := work(ctx, nil)
			return err
		},
	})
	if err != nil {
		return nil, err
	}
	return r, nil
}

func checkVolume(ctx context.Context, c *gateway.Cluster, v openapi.Volume) (*CheckResult, error) {
	var staged []volume.Damage
	inLog, err := c.CheckLog(ctx, &v)
	if err != nil {
		c.Feedback.Notef("the newest writes were not checked: %v", err)
	} else if inLog == nil && (v.Log.Writer != nil || v.Publication != nil) {
		c.Feedback.Infof("The log of volume %s was not read, because a gateway has it. If that gateway has just "+
			"ended, repeat the check in a minute.", v.Name)
	}
	if err == nil && inLog == nil {
		staged = checkStages(ctx, c, &v)
	} else {
		staged = reportedStage(&v)
	}

	found, err := readObjects(ctx, c, &v)
	if err != nil {
		return nil, err
	}
	if from := v.ClonedFrom; from != nil && found.Objects == 0 {
		c.Feedback.Notef("the clone %s has never been served, so its data is still that of %s: check that volume", v.Name, from.Volume)
	}
	found.Damaged = append(found.Damaged, staged...)
	judgeGaps(c, &v, found)
	vanished, err := judgeUnread(ctx, c, &v, found)
	if err != nil {
		return nil, err
	}
	r := &CheckResult{Objects: found.Objects, Bytes: found.Bytes, Damaged: []DamagedObject{}, DamagedCopies: append(judgeCopies(c, &v, found), vanished...), record: v}
	for _, d := range found.Damaged {
		r.Damaged = append(r.Damaged, DamagedObject{d.Object, gateway.ObjectPlace(v.Stores[0].URL, d.Object), d.Blocks, d.Why.Error()})
	}
	if r.inLog = inLog; inLog != nil {
		r.Damaged = append(r.Damaged, DamagedObject{
			Object: fmt.Sprintf("%s/log/%d", v.VolumeID, inLog.LSN), Detail: inLog.Error(),
			Place: "the pools of " + strings.Join(inLog.Damaged, ", "),
		})
	}
	r.Result = resultOf(c, &v)
	return r, nil
}

// crashedLeaseTime limits afterCrashHere, because a gateway in a container may only seem to be gone.
const crashedLeaseTime = 30 * time.Second

// afterCrashHere returns a volume's record once a writer that has died on this host has lost its lease. Until then, a
// check can't read the log, which has the only copy of that writer's newest writes.
func afterCrashHere(ctx context.Context, c *gateway.Cluster, v openapi.Volume) (_ openapi.Volume, err error) {
	dead := v.Log.Writer
	if dead == nil || dead.Host != c.Hostname || !errors.Is(syscall.Kill(int(dead.PID), 0), syscall.ESRCH) {
		return v, nil
	}
	c.Feedback.Report(feedback.Progress{Step: feedback.Wait, Text: "waiting for the end of a dead gateway's lease"})
	defer c.Feedback.End(feedback.Wait)
	for begun := time.Now(); time.Since(begun) < crashedLeaseTime; {
		if err = wait.Sleep(ctx, pollTime); err == nil {
			v, err = c.Find(ctx, v.VolumeID)
		}
		if err != nil || v.Log.Writer == nil || v.Log.Writer.WriterID != dead.WriterID {
			break
		}
	}
	return v, err
}

func readObjects(ctx context.Context, c *gateway.Cluster, v *openapi.Volume) (*volume.Checked, error) {
	store, err := c.OpenStore(ctx, v)
	if err != nil {
		return nil, err
	}
	defer func() { _ = store.Close() }() // nothing was written
	var read, total atomic.Int64
	defer c.Feedback.Track(feedback.Check, func() feedback.Progress {
		done, all := read.Load(), total.Load()
		return feedback.Progress{Text: fmt.Sprintf("checking %s: %s of %s read", v.Name, words.Size(done), words.Size(all)), Done: done, Left: max(0, all-done)}
	})()
	if lacksCopies(ctx, store, v) {
		return &volume.Checked{}, nil
	}
	id, _ := format.ParseID(v.VolumeID)
	found, err := volume.Check(ctx, store, id, gateway.RecordedCheckpoint(v), func(n, of int64) { read.Store(n); total.Store(of) })
	if err != nil {
		return nil, fmt.Errorf("check volume %s: %w", v.Name, err)
	}
	return found, nil
}

// lacksCopies reports whether a volume's copies have yet to be made, by its first gateway.
func lacksCopies(ctx context.Context, store objects.Store, v *openapi.Volume) bool {
	if !apicall.InCluster(v) || v.Report != nil || slices.ContainsFunc(v.Copies, func(c openapi.VolumeCopy) bool { return c.Complete }) {
		return false
	}
	return errors.Is(store.List(ctx, v.VolumeID+"/", func(string, int64) error { return nil }), copies.ErrNoCopy)
}

// judgeUnread returns the copies that their disks have lost, with the prefix of all objects as the object. A copy that
// has moved during the check is no longer registered.
func judgeUnread(ctx context.Context, c *gateway.Cluster, v *openapi.Volume, found *volume.Checked) (vanished []DamagedCopy, _ error) {
	for _, unread := range found.Unread {
		if errors.Is(unread.Why, copies.ErrNoCopy) {
			now, err := c.Find(ctx, v.VolumeID)
			if err != nil {
				return nil, err
			}
			if id := unread.Copy.String(); hasCopy(&now, id) {
				vanished = append(vanished, DamagedCopy{unread.Daemon, id, v.VolumeID + "/", "missing"})
				continue
			}
		}
		c.Feedback.Notef("the copy on %s was not checked: %v", unread.Daemon, unread.Why)
	}
	return vanished, nil
}

func hasCopy(v *openapi.Volume, id string) bool {
	isIt := func(c openapi.VolumeCopy) bool { return c.CopyID == id }
	return slices.ContainsFunc(v.Copies, isIt) || slices.ContainsFunc(v.Parts, func(p openapi.VolumePart) bool { return slices.ContainsFunc(p.Copies, isIt) })
}

// judgeCopies returns the objects that are damaged or missing in single copies. It leaves out missing segments that a crashed gateway may not have finished storing.
func judgeCopies(c *gateway.Cluster, v *openapi.Volume, found *volume.Checked) []DamagedCopy {
	finished := v.State == openapi.VolumeServed || v.Report != nil && v.Report.UnstoredBytes == 0
	all := []DamagedCopy{}
	for _, d := range found.Copies {
		missing, detail := errors.Is(d.Why, objects.ErrNotExist), "damaged"
		if missing {
			detail = "missing"
		}
		if d.Recent && missing && !finished {
			c.Feedback.Notef("the copy on %s does not have %s, and the log may still have it. Check again after the volume has been served.", d.Daemon, d.Object)
			continue
		}
		all = append(all, DamagedCopy{d.Daemon, d.Copy.String(), d.Object, detail})
	}
	return all
}

// judgeGaps counts segments that are missing before later segments as damaged, unless the volume's log may still have them.
func judgeGaps(c *gateway.Cluster, v *openapi.Volume, found *volume.Checked) {
	if v.State != openapi.VolumeServed && v.Report != nil && v.Report.UnstoredBytes == 0 {
		found.Damaged = append(found.Damaged, found.Gaps...)
		return
	}
	for _, d := range found.Gaps {
		c.Feedback.Notef("the store does not have %s, and the log may still have it. Check again after the volume's gateway has been stopped, or started and stopped.",
			gateway.ObjectPlace(v.Stores[0].URL, d.Object))
	}
}

// damagedHint says what to do. A gateway has the map in memory, and writes all of it with each checkpoint.
func damagedHint(v *openapi.Volume, damaged []DamagedObject) error {
	err := errors.New("objects of the volume are damaged or missing")
	isNewestCheckpoint := func(d DamagedObject) bool {
		kind := filepath.Base(filepath.Dir(d.Object))
		return (kind == "c" || kind == "d") && v.Report != nil && filepath.Base(d.Object) == v.Report.Checkpoint
	}
	if i := slices.IndexFunc(damaged, isNewestCheckpoint); i >= 0 && v.State == openapi.VolumeServed {
		return fault.WithHint(err, "don't stop the volume's gateway: without %s, the next one may not open the disk. `graven volume snapshot create %s@NAME` has it write a new checkpoint; then check again",
			damaged[i].Place, v.Name)
	}
	if len(reportedStage(v)) > 0 {
		return fault.WithHint(err, "%s", gateway.StageRemedy(v.Name))
	}
	if apicall.InCluster(v) {
		return fault.WithHint(err, "no available copy has them intact: start the daemons with the other copies; overwriting a block also repairs it")
	}
	return fault.WithHint(err, "put them back from the store's backup, such as %s; overwriting a block also repairs it", damaged[0].Place)
}
