package manage

import "github.com/gravenio/graven/volume/internal/feedback"

// Notice is a message for the user that is not an error.
type Notice struct {
	Level Level
	Text  string
}

// Level says how much a [Notice] matters.
type Level int

// The levels of notices.
const (
	LevelDetail  = Level(feedback.Detail)  // what an operation has found
	LevelInfo    = Level(feedback.Info)    // what an operation does, or is about to give up
	LevelNote    = Level(feedback.Note)    // why an operation waits, or what it has left undone
	LevelWarning = Level(feedback.Warning) // a risk to the data
)

// Progress says how far a step of an operation is.
type Progress struct {
	Step Step
	Text string // the state, as a line for the user
	// Done and Left count bytes, or objects for StepOpen and StepRemove. They are 0 if unknown.
	Done, Left int64
	// Ended is set in the last Progress of a step, which has no text and no counts.
	Ended bool
}

// Step names a part of an operation that can take long.
type Step string

// The steps. Later releases may add more.
const (
	StepWait    = Step(feedback.Wait)    // for another writer of the volume
	StepSearch  = Step(feedback.Search)  // for replicas or volumes
	StepOpen    = Step(feedback.Open)    // reading the objects that an open needs
	StepStore   = Step(feedback.Store)   // storing the writes that only the log has
	StepFree    = Step(feedback.Free)    // garbage collection
	StepRemove  = Step(feedback.Remove)  // removing the objects of a deleted volume
	StepCheck   = Step(feedback.Check)   // reading all objects
	StepMove    = Step(feedback.Move)    // copying to another store
	StepFlatten = Step(feedback.Flatten) // copying the objects that a clone shares
	StepCompact = Step(feedback.Compact) // compressing or expanding the data
	StepInspect = Step(feedback.Inspect) // checking an image
	StepImport  = Step(feedback.Import)  // copying an image to the disk
	StepCompare = Step(feedback.Compare) // comparing an export with a snapshot
	StepExport  = Step(feedback.Export)  // copying a snapshot to a file
	StepBackup  = Step(feedback.Backup)  // writing to a backup target, or reading from it
)

// WithFeedback returns a Manager whose operations call notify for each notice, and progress about
// once a second during steps that take longer than that. Either may be nil. An operation makes one
// call at a time, from any goroutine, and waits for the call to return.
func (m *Manager) WithFeedback(notify func(Notice), progress func(Progress)) *Manager {
	with := &Manager{cluster: m.cluster, asJobs: m.asJobs, targets: m.targets, silent: m.silent}
	if notify != nil {
		with.notify = func(n feedback.Notice) { notify(Notice{Level(n.Level), n.Text}) }
	}
	if progress != nil {
		with.progress = func(p feedback.Progress) { progress(Progress{Step(p.Step), p.Text, p.Done, p.Left, p.Ended}) }
	}
	return with
}
