package doctorcmd

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
)

// supportFlags are the flags of `graven support`.
type supportFlags struct {
	since    time.Duration
	settings string
	logs     []string
	metrics  []string
}

// NewSupport returns the command `graven support`.
func NewSupport(a *ui.App) *cobra.Command {
	fl := supportFlags{since: 24 * time.Hour}
	cmd := &cobra.Command{
		Use:   "support [FILE]",
		Short: "Collect what a bug report needs into one archive",
		Long: `Write one tar.gz archive for a bug report. From the cluster, it has the status,
the daemons, volumes, logs and tasks, the journal, the last hour's history, and
the metrics of each server in --api. From this host, it has versions, settings,
and the logs of the graven units or of ` + "`graven dev`" + `. What can't be collected
is named, and does not fail the command. Run it on each host that is involved.

The archive has no data of volumes or logs, no keys, and no tokens or passwords.
It does have names and addresses. Nothing is sent anywhere.

FILE is graven-support-TIME.tar.gz by default, or - for the standard output.`,
		Example: `  graven support
  graven support --since 2h --metrics 127.0.0.1:9100 report.tar.gz
  ssh h2 graven support - > h2.tar.gz`,
		Args: ui.Exactly("[FILE]"),
	}
	f := cmd.Flags()
	ui.DurationVar(f, &fl.since, "since", fl.since, "how far back the units' logs and the journal go")
	f.StringVar(&fl.settings, "settings", "/etc/graven", "`FOLDER` with this host's settings")
	f.StringArrayVar(&fl.logs, "logs", nil, "a log `FILE`, or a folder of them; repeatable (default those of graven dev in this folder)")
	f.StringArrayVar(&fl.metrics, "metrics", nil, "`ADDRESS` of an agent's or a gateway's --metrics-listen; repeatable")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if fl.since <= 0 {
			return fault.Invalidf("--since is %v: must be more than 0, such as 2h", fl.since)
		}
		b := &bundle{App: a, supportFlags: fl, known: ui.SettingNames(cmd.Root()), now: time.Now()}
		file := b.folder() + ".tar.gz"
		if len(args) > 0 {
			file = args[0]
		}
		if file == "-" {
			b.collect(cmd.Context())
			return errors.Join(cmd.Context().Err(), b.write(a.Out))
		}
		err := ui.WriteWhole(file, func(f *os.File) error {
			b.collect(cmd.Context())
			return errors.Join(cmd.Context().Err(), b.write(f))
		})
		if err != nil {
			return err
		}
		return b.tell(file)
	}
	return cmd
}

// bundle has the files that `graven support` has collected.
type bundle struct {
	*ui.App
	supportFlags
	known   []string // the names of settings
	now     time.Time
	files   []bundleFile
	missing []string
	secrets []string // values that no file may have
}

type bundleFile struct {
	name string
	data []byte
}

func (b *bundle) folder() string { return "graven-support-" + b.now.UTC().Format("20060102-150405") }

// add adds a file, or else says why it is missing.
func (b *bundle) add(name string, data []byte, err error) {
	if err != nil {
		b.missing = append(b.missing, fmt.Sprintf("%s: %v", name, err))
		return
	}
	b.files = append(b.files, bundleFile{name, data})
}

func (b *bundle) write(w io.Writer) error {
	if len(b.missing) > 0 {
		b.files = append(b.files, bundleFile{"missing.txt", []byte(strings.Join(b.missing, "\n") + "\n")})
	}
	zipped := gzip.NewWriter(w)
	archive := tar.NewWriter(zipped)
	for _, f := range b.files {
		data := withoutSecrets(f.data, b.secrets)
		if err := archive.WriteHeader(&tar.Header{Name: b.folder() + "/" + f.name, Mode: 0o600, Size: int64(len(data)), ModTime: b.now}); err != nil {
			return err
		}
		if _, err := io.Copy(archive, bytes.NewReader(data)); err != nil {
			return err
		}
	}
	return errors.Join(archive.Close(), zipped.Close())
}

func (b *bundle) tell(file string) error {
	names, missing := []string{}, []string{}
	for _, f := range b.files {
		names = append(names, f.name)
	}
	for _, text := range b.missing {
		missing = append(missing, string(withoutSecrets([]byte(text), b.secrets)))
	}
	return b.ShowValue(map[string]any{"file": file, "files": names, "missing": missing}, func(t *ui.Table) {
		t.Row(fmt.Sprintf("wrote %s with %s; it has names and addresses, but no keys or tokens", filepath.Clean(file), words.Count(uint64(len(names)), "file")))
		for _, text := range missing {
			t.Row("missing: " + ui.Printable(text))
		}
	})
}
