package manage

import "github.com/gravenio/graven/volume/internal/feedback"

// Notice is a message for the user that is not an error. It has a Level and a Text.
type Notice = feedback.Notice

// Level says how much a [Notice] matters.
type Level = feedback.Level

// The levels of notices.
const (
	LevelDetail  = feedback.Detail  // what an operation has found
	LevelInfo    = feedback.Info    // what an operation does, or is about to give up
	LevelNote    = feedback.Note    // why an operation waits, or what it has left undone
	LevelWarning = feedback.Warning // a risk to the data
)

// Progress says how far a step of an operation is. It has the Step, its state as a Text for the
// user, and the counts Done and Left: bytes, or objects for StepOpen and StepRemove, or 0 if they
// are unknown. The last Progress of a step has only Step and Ended.
type Progress = feedback.Progress

// Step names a part of an operation that can take long.
type Step = feedback.Step

// The steps. Later releases may add more.
const (
	StepWait    = feedback.Wait    // for another writer of the volume
	StepSearch  = feedback.Search  // for replicas or volumes
	StepOpen    = feedback.Open    // reading the objects that an open needs
	StepStore   = feedback.Store   // storing the writes that only the log has
	StepFree    = feedback.Free    // garbage collection
	StepRemove  = feedback.Remove  // removing the objects of a deleted volume
	StepCheck   = feedback.Check   // reading all objects
	StepMove    = feedback.Move    // copying to another store
	StepInspect = feedback.Inspect // checking an image
	StepImport  = feedback.Import  // copying an image to the disk
	StepCompare = feedback.Compare // comparing an export with a snapshot
	StepExport  = feedback.Export  // copying a snapshot to a file
)

// WithFeedback returns a Manager whose operations call notify for each notice, and progress about
// once a second during steps that take longer than that. Either may be nil. An operation makes one
// call at a time, from any goroutine, and waits for the call to return.
func (m *Manager) WithFeedback(notify func(Notice), progress func(Progress)) *Manager {
	return &Manager{cluster: m.cluster, notify: notify, progress: progress}
}
