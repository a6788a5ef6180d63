package manage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/internal/feedback"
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
	// Unchecked says what could not be checked, and why.
	Unchecked []string

	record openapi.Volume
	inLog  *gateway.LogDamage // or nil
}

// Err returns an error of the kind [ErrDamaged] if anything is damaged, even in only one copy. Otherwise it
// returns an error if anything is unchecked.
func (r *CheckResult) Err() error {
	switch {
	case r.inLog != nil:
		return fault.WithHint(fault.Mark(r.inLog, ErrDamaged), "%s", r.inLog.Remedy())
	case len(r.Damaged) > 0:
		return fault.Mark(damagedHint(&r.record, r.Damaged), ErrDamaged)
	case len(r.DamagedCopies) > 0:
		return fault.WithHint(fault.Mark(fmt.Errorf("the copy on %s has damaged or missing objects", r.DamagedCopies[0].DaemonID), ErrDamaged),
			"no data is lost: another copy has them, and they are being repaired from it; check again in a minute")
	case len(r.Unchecked) > 0:
		err := fmt.Errorf("volume %s was not wholly checked: %s", r.Volume, strings.Join(r.Unchecked, "; "))
		return fault.WithHint(err, "repeat the check when `graven status` shows no alarm for the volume")
	}
	return nil
}

// Check reads all objects of a volume in every complete copy, also while guests use the volume.
// Damage is part of the result, and not an error of Check. If Check finds no damage but has to leave something out, it
// returns an error together with the result.
func (m *Manager) Check(ctx context.Context, name string) (_ *CheckResult, err error) {
	defer classify(ctx, &err)
	c := m.begin()
	v, err := findCurrent(ctx, c, name)
	var silent error
	if err == nil { // before the job, whose owner could not open the log during the gateway's grace
		silent = awaitLogKeeper(ctx, c, &v)
	}
	if err != nil {
		return nil, err
	}
	var r *CheckResult
	work := func(ctx context.Context, _ *openapi.Job) (_ *openapi.JobResult, err error) {
		if r, err = checkVolume(ctx, c, v, silent); err != nil {
			return nil, err
		}
		if len(r.Unchecked) > 0 && len(r.Damaged)+len(r.DamagedCopies) == 0 {
			return nil, r.Err()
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
	return r, err
}

// checkVolume does the check. silent is the error of awaitLogKeeper.
func checkVolume(ctx context.Context, c *gateway.Cluster, v openapi.Volume, silent error) (*CheckResult, error) {
	r := &CheckResult{Damaged: []DamagedObject{}, Unchecked: []string{}}
	inLog, err := c.CheckLog(ctx, &v)
	if err = cmp.Or(err, silent); err == nil && inLog == nil {
		err = checkByOpening(ctx, c, &v)
	}
	if err != nil {
		r.leftOut("the newest writes were not read: %v", err)
	}
	for _, replica := range apicall.Members(&v.Log) {
		if apicall.IsUnavailable(&replica) {
			r.leftOut("the log's replica on %s was not read: it is unavailable", replica.DaemonID)
		}
	}

	found, err := readObjects(ctx, c, &v)
	if err != nil {
		return nil, err
	}
	if from := v.ClonedFrom; from != nil && found.Objects == 0 {
		r.leftOut("the clone has never been opened, so its data is still that of volume %s", from.Volume)
	}
	found.Damaged = append(found.Damaged, reportedStage(&v)...)
	r.judgeGaps(&v, found)
	r.judgeCopies(&v, found)
	now, err := c.Find(ctx, v.VolumeID)
	if err != nil {
		return nil, err
	}
	r.judgeUnread(&now, found)
	r.Objects, r.Bytes, r.record = found.Objects, found.Bytes, v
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

// leftOut records something that the check could not verify.
func (r *CheckResult) leftOut(layout string, args ...any) {
	r.Unchecked = append(r.Unchecked, fmt.Sprintf(layout, args...))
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
	if v.State == openapi.VolumeServed {
		found.Gaps = awaitSegments(ctx, store, found.Gaps)
	} else if v.Report != nil && len(found.Damaged) == 0 { // no later segment reveals that the newest ones are lost
		if last, _ := format.ParseNumber(v.Report.LastSegment); last.Number > found.LastSegment {
			name := format.Name{Volume: id, Kind: format.KindSegment, Number: last}
			found.Damaged = append(found.Damaged, volume.Damage{Object: name.String(), Why: objects.ErrNotExist})
		}
	}
	return found, nil
}

// uploadTime is how long a check waits for a segment that a gateway may be storing.
const uploadTime = 10 * time.Second

// awaitSegments returns the gaps that the volume's gateway does not fill in time.
func awaitSegments(ctx context.Context, store objects.Store, gaps []volume.Damage) []volume.Damage {
	for begun := time.Now(); len(gaps) > 0 && time.Since(begun) < uploadTime && wait.Sleep(ctx, pollTime) == nil; {
		gaps = slices.DeleteFunc(gaps, func(d volume.Damage) bool {
			_, err := store.Tail(ctx, d.Object, 1)
			return err == nil
		})
	}
	return gaps
}

// lacksCopies reports whether a volume's copies have yet to be made, by its first gateway.
func lacksCopies(ctx context.Context, store objects.Store, v *openapi.Volume) bool {
	if !apicall.InCluster(v) || v.Report != nil || slices.ContainsFunc(v.Copies, func(c openapi.VolumeCopy) bool { return c.Complete }) {
		return false
	}
	return errors.Is(store.List(ctx, v.VolumeID+"/", func(string, int64) error { return nil }), copies.ErrNoCopy)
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
