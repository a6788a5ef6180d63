package ui

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume/manage"
)

// VolumeOptions returns the options with which a command opens volumes.
func (a *App) VolumeOptions(transport TransportFlags) (o manage.Options, err error) {
	if o.API, err = a.Client(); err != nil {
		return o, err
	}
	transport.Via = cmp.Or(transport.Via, string(verbs.Auto))
	if o.Daemons, err = a.Daemons(transport); err != nil {
		return o, err
	}
	o.Hostname = strings.Join(a.Given["hostname"].Texts, ",") // not given if the command has got --hostname
	o.Targets = string(a.Targets())
	o.Dedicated = true
	o.OpenTimeout = -1 // a command says why it waits, and its user can interrupt it
	o.Logger, err = NewLogger(a.LogTo(), "warn")
	return o, err
}

// TargetsFlag adds the setting that names the folder with the files of backup targets.
func (a *App) TargetsFlag(f *pflag.FlagSet) {
	f.StringVar(&a.targets, "targets", "",
		"`FOLDER` with the files of the backup targets (default "+string(targetfile.Default)+")")
	_ = f.SetAnnotation("targets", SettingKey, nil) // the flag exists
}

// Targets returns the folder with the files of backup targets. The setting also applies without its flag.
func (a *App) Targets() targetfile.Folder {
	return cmp.Or(targetfile.Folder(cmp.Or(a.targets, strings.Join(a.Given["targets"].Texts, ","))), targetfile.Default)
}

// Volumes returns the operations on volumes. They show their notices and their progress.
func (a *App) Volumes(transport TransportFlags) (*manage.Manager, error) {
	o, err := a.VolumeOptions(transport)
	if err != nil {
		return nil, err
	}
	return a.VolumesWith(o)
}

// VolumesWith is Volumes with options that the command has changed.
func (a *App) VolumesWith(o manage.Options) (*manage.Manager, error) {
	m, err := manage.New(o)
	if err != nil {
		return nil, err
	}
	return m.WithFeedback(a.Notify, a.ProgressLines()), nil
}

// Notify shows a notice.
func (a *App) Notify(n manage.Notice) {
	switch {
	case n.Level == manage.LevelWarning:
		Note(a.Err, "warning: %s", indented(n.Text))
	case n.Level == manage.LevelNote:
		Note(a.Err, "note: %s", indented(n.Text))
	case n.Level == manage.LevelInfo, a.Output != OutputJSON:
		Note(a.Err, "%s", indented(n.Text))
	}
}

// ProgressLines returns a callback that shows the progress of one operation at a time. A terminal
// gets a bar. Only a terminal gets the steps that can take hours, so that they don't fill the log of a script.
func (a *App) ProgressLines() func(manage.Progress) {
	long := []manage.Step{
		manage.StepInspect, manage.StepImport, manage.StepCompare, manage.StepExport, manage.StepBackup,
	}
	lines := map[manage.Step]*WaitLine{}
	meters := map[manage.Step]*meter{}
	return func(p manage.Progress) {
		line := cmp.Or(lines[p.Step], &WaitLine{App: a})
		switch {
		case p.Ended:
			_ = line.Ended(nil)
			delete(lines, p.Step)
			delete(meters, p.Step)
		case IsTerminal(a.Err):
			m := cmp.Or(meters[p.Step], &meter{})
			lines[p.Step], meters[p.Step] = line, m
			line.Progress(m.line(p, time.Now(), a.width()))
		case !slices.Contains(long, p.Step):
			lines[p.Step] = line
			line.Progress(p.Text)
		}
	}
}
