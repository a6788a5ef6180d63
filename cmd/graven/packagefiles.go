package main

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

// newPackageFiles writes what packages contain besides the program: it all follows from the commands.
func newPackageFiles(*ui.App) *cobra.Command {
	return &cobra.Command{
		Use:    "package-files FOLDER",
		Short:  "Write the man pages, completions and settings files for a package",
		Hidden: true,
		Args:   ui.Exactly("FOLDER"),
		RunE: func(cmd *cobra.Command, args []string) error {
			root := cmd.Root()
			for name, write := range map[string]func(out *bytes.Buffer) error{
				"completion/graven.bash": func(out *bytes.Buffer) error { return root.GenBashCompletionV2(out, true) },
				"completion/graven.fish": func(out *bytes.Buffer) error { return root.GenFishCompletion(out, true) },
				"completion/_graven":     func(out *bytes.Buffer) error { return root.GenZshCompletion(out) },
				"etc/server.yaml": func(out *bytes.Buffer) error {
					set := map[string]string{"etcd-endpoints": "https://127.0.0.1:2379"}
					return settingsFile(out, root, "server", set)
				},
				"etc/agent.yaml": func(out *bytes.Buffer) error {
					return settingsFile(out, root, "agent", map[string]string{"dir": "/var/lib/graven", "store-dir": "/var/lib/graven/store"})
				},
			} {
				var out bytes.Buffer
				if err := write(&out); err != nil {
					return err
				}
				if err := writeInto(args[0], name, out.Bytes()); err != nil {
					return err
				}
			}
			return manPages(args[0], root)
		},
	}
}

func writeInto(dir, name string, content []byte) error {
	path := filepath.Join(dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, content, 0o644)
}

// manPages writes a page for each command. The pages have the commit's date, so that packages are
// reproducible.
func manPages(dir string, root *cobra.Command) error {
	made, err := time.Parse(time.RFC3339, date)
	if err != nil {
		made = time.Unix(0, 0)
	}
	header := &doc.GenManHeader{Section: "1", Source: "graven " + version, Manual: "Graven", Date: &made}
	root.DisableAutoGenTag = true
	var failed error
	ui.VisitCommands(root, func(c *cobra.Command) {
		if c.Hidden || c.Name() == "help" || failed != nil {
			return
		}
		var page, packed bytes.Buffer
		own := *header // GenMan sets the title
		if failed = doc.GenMan(c, &own, &page); failed != nil {
			return
		}
		zip, _ := gzip.NewWriterLevel(&packed, gzip.BestCompression)
		_, failed = zip.Write(page.Bytes())
		if err := zip.Close(); failed == nil {
			failed = err
		}
		if failed == nil {
			failed = writeInto(dir, "man/"+strings.ReplaceAll(c.CommandPath(), " ", "-")+".1.gz", packed.Bytes())
		}
	})
	return failed
}

// settingsFile writes a file with all settings of a command. Settings that are not in set are
// commented out.
func settingsFile(out *bytes.Buffer, root *cobra.Command, name string, set map[string]string) error {
	cmd, _, err := root.Find([]string{name})
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "# Settings of `graven %s`, which graven-%s.service runs. Remove the # of what you set, then\n# systemctl restart graven-%s. Certificates are read again by themselves.\n", name, name, name)
	write := func(f *pflag.Flag) {
		if !ui.IsSetting(f) || f.Hidden || slices.Contains([]string{"config", "output", "local-time", "check-rdma"}, f.Name) {
			return
		}
		_, usage := pflag.UnquoteUsage(f)
		value := f.DefValue
		if f.Value.Type() == "stringArray" || f.Value.Type() == "stringSlice" {
			value = strings.Trim(value, "[]")
		}
		fmt.Fprintf(out, "\n# %s\n", usage)
		if v, ok := set[f.Name]; ok {
			fmt.Fprintf(out, "%s: %s\n", f.Name, v)
			return
		}
		fmt.Fprintln(out, strings.TrimSpace("# "+f.Name+": "+value))
	}
	ui.AsSettings(root.PersistentFlags())
	cmd.NonInheritedFlags().VisitAll(write)
	cmd.InheritedFlags().VisitAll(write)
	return nil
}
