package hostcmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/smallfile"
	"github.com/gravenio/graven/internal/files/textfile"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
)

// minPassphrase is in characters. The kit opens every backup, and makes its holder an admin.
const minPassphrase = 12

func (a app) newKit() *cobra.Command {
	return ui.Group("kit", "Keep all keys of the cluster in one file",
		`A recovery kit has what no backup has: the authority, the master keys, and the
files of targets and destinations. It is one file under a passphrase. Keep it
outside the cluster. See docs/operate/recovery.md.`,
		a.newKitCreate(), a.newKitOpen())
}

func (a app) newKitCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "create FILE",
		Short: "Write a recovery kit",
		Long: `Write a recovery kit to a new file. Run the command on a member's host. From
then on, the alarm kit-outdated says when you need a new kit.

The exit status is 1 if the kit lacks a file that only another host, or only
an agent, has.`,
		Example: "  graven cluster kit create /media/safe/2027-01-04.kit",
		Args:    ui.Exactly("FILE"),
	}
	source := passphraseFlag(cmd.Flags())
	forget := cmd.Flags().StringSlice("forget-lost", nil,
		"stop warning of the lost key of this target or master key, a `NAME`; repeatable")
	cmd.RunE = a.onHost(func(cmd *cobra.Command, h *manager.Host, args []string) error {
		ctx, file := cmd.Context(), args[0]
		if err := ui.WantNoFile(file); err != nil {
			return err
		}
		k, err := h.MakeKit(ctx)
		if err != nil {
			return err
		}
		for _, name := range *forget {
			if !k.ForgetDropped(strings.TrimSpace(name)) {
				ui.Note(a.Err, "note: --forget-lost %.80q changes nothing: no earlier kit has warned of it", name)
			}
		}
		passphrase, err := a.newPassphrase(ctx, *source)
		if err == nil {
			err = ui.WriteWhole(file, func(f *os.File) error { return k.Seal(f, passphrase) })
		}
		if err == nil {
			err = h.RecordKit(ctx, k)
		}
		if err != nil {
			return err
		}
		for _, err := range k.Unusable() {
			a.warn(err)
		}
		for _, secret := range k.Dropped() {
			ui.Note(a.Err, "warning: %s: keep that kit while backups or volumes need the key, and then add "+
				"--forget-lost %s", describeLoss(secret), path.Base(string(secret)))
		}
		if lacks := a.lacksOf(ctx, h, k); len(lacks) > 0 {
			return cmp.Or(a.showKit(k, file), fault.WithHint(
				fmt.Errorf("%s was written, but lacks %s", file, strings.Join(lacks, ", ")),
				"run `graven cluster target add NAME` on a target's host, copy any other file to this host, "+
					"and make a new kit; keep older kits until then"))
		}
		advice := ", and delete older kits"
		if len(k.Dropped()) > 0 {
			advice = ""
		}
		ui.Note(a.Err, "note: keep %s and its passphrase outside the cluster%s", file, advice)
		return a.showKit(k, file)
	})
	return cmd
}

func describeLoss(secret manager.Secret) string {
	if secret == manager.UnlistedKeys {
		return "this kit may lack a key of a kit of 0.11.0, whose files `graven cluster kit open` lists"
	}
	return "this kit lacks a key of " + secret.String() + " that an older kit has, and `graven cluster kit open` " +
		"extracts"
}

// lacksOf adds the targets of which only an agent knows to what a kit lacks. A kit needs no API server.
func (a app) lacksOf(ctx context.Context, h *manager.Host, k *manager.Kit) []string {
	var targets openapi.TargetList
	api, err := a.api(h)
	if err == nil {
		targets, err = apicall.Answer[openapi.TargetList](api.ListTargetsWithResponse(ctx))
	}
	if err != nil {
		ui.Note(a.Err, "warning: the kit was not compared with the agents' targets: %v", err)
	}
	return slices.Concat(k.Lacks(), strayTargets(targets.Items, k.Secrets(), k.Dropped(), k.Lacks()))
}

// strayTargets names the targets that an agent has, or that a policy needs from an older kit, and that a kit neither
// has nor is known to lack.
func strayTargets(all []openapi.Target, has, dropped []manager.Secret, lacks []string) (names []string) {
	for _, t := range all {
		secret := manager.Target.Named(t.Name)
		isNamed := func(lack string) bool { return strings.HasPrefix(lack+" ", secret.String()+" ") }
		switch {
		case slices.Contains(has, secret), slices.ContainsFunc(lacks, isNamed):
		case len(t.Daemons)+len(t.Errors) > 0:
			names = append(names, secret.String()+" (only in an agent's own folder)")
		case slices.Contains(dropped, secret), slices.Contains(dropped, manager.UnlistedKeys):
			names = append(names, secret.String()+" (which a policy uses, and no host has any more)")
		}
	}
	return names
}

func (a app) newKitOpen() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "open FILE [FOLDER]",
		Short: "List what a recovery kit has, or write its files to a folder",
		Long: `Check a kit's passphrase, and list its contents. With FOLDER, also write its
files there, unencrypted. The command needs no cluster.`,
		Example: "  graven cluster kit open site.kit\n  graven cluster kit open site.kit ./keys",
		Args:    ui.Exactly("FILE", "[FOLDER]"),
	}
	source := passphraseFlag(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		k, err := a.openKit(cmd.Context(), args[0], *source)
		if err == nil && len(args) > 1 {
			err = k.Extract(args[1])
		}
		if errors.Is(err, fs.ErrExist) {
			return fault.WithHint(err, "name a folder that does not exist yet")
		} else if err != nil {
			return err
		}
		return a.showKit(k, args[0])
	}
	return cmd
}

func (a app) showKit(k *manager.Kit, file string) error {
	names := []string{"authority"}
	for _, s := range k.Secrets() {
		names = append(names, s.String())
	}
	return a.ShowValue(map[string]any{"file": file, "made_at": k.Made(), "items": names}, func(t *ui.Table) {
		t.Row("kit", file)
		t.Row("made", t.Stamp(k.Made()))
		t.Row("has", strings.Join(names, ", "))
	})
}

func passphraseFlag(f *pflag.FlagSet) *string {
	return f.String("passphrase-file", "", "read the kit's passphrase from this `FILE`, or - for the standard input")
}

// kitFlags adds --kit. The function that it returns opens the kit, or returns nil without the flag.
func (a app) kitFlags(f *pflag.FlagSet, usage string) func(context.Context) (*manager.Kit, error) {
	file, source := f.String("kit", "", usage), passphraseFlag(f)
	return func(ctx context.Context) (*manager.Kit, error) {
		switch {
		case *file != "":
			return a.openKit(ctx, *file, *source)
		case f.Changed("kit"), *source != "": // an empty variable must not give a cluster without the keys
			return nil, fault.Invalidf("--kit is empty or missing: name the kit's file")
		}
		return nil, nil
	}
}

func (a app) openKit(ctx context.Context, file, source string) (*manager.Kit, error) {
	return manager.OpenKit(file, func() ([]byte, error) { return a.passphrase(ctx, source, "Passphrase of the kit: ") })
}

// newPassphrase drops the spaces and line ends around the text, so that a file and a keyboard give the same.
func (a app) newPassphrase(ctx context.Context, source string) (string, error) {
	given, err := a.passphrase(ctx, source, "Choose a passphrase: ")
	if err != nil {
		return "", err
	}
	text, err := textfile.Decode(given)
	typed := strings.TrimSpace(string(text))
	switch n := utf8.RuneCountInString(typed); {
	case err != nil:
		return "", fault.Invalidf("the passphrase: %s", err)
	case !utf8.ValidString(typed):
		return "", fault.Invalidf("the passphrase is not in UTF-8: save or type it as UTF-8")
	case n < minPassphrase:
		return "", fault.Invalidf("the passphrase has %d characters: must have at least %d", n, minPassphrase)
	case strings.ContainsFunc(typed, func(r rune) bool { return r < ' ' && r != '\t' }):
		a.warn(errors.New("the passphrase has several lines or control characters, so only such a file opens the " +
			"kit, and no typed words: keep the file, or make the kit again with one line in UTF-8"))
	}
	if source != "" {
		return typed, nil
	}
	again, err := a.passphrase(ctx, source, "Type it again: ")
	if err == nil && string(bytes.TrimSpace(again)) != typed {
		err = fault.Invalidf("the two passphrases differ: repeat the command")
	}
	return typed, err
}

// passphrase returns the bytes that the user types, or that the source has.
func (a app) passphrase(ctx context.Context, source, prompt string) ([]byte, error) {
	var text []byte
	var err error
	switch in, _ := a.In.(*os.File); {
	case source == "-":
		limited := io.LimitReader(a.In, smallfile.MaxSecret)
		text, err = wait.Unless(ctx, func() ([]byte, error) { return io.ReadAll(limited) })
	case source != "":
		text, err = smallfile.Read(source, smallfile.MaxSecret)
	case in != nil && ui.IsTerminal(in):
		text, err = a.askHidden(ctx, in, prompt)
	default:
		err = fault.Invalidf("the kit needs a passphrase: run the command at a terminal, or with --passphrase-file")
	}
	if word, _ := textfile.DecodeWord(text); err == nil && word == "" {
		err = fault.Invalidf("the passphrase is empty")
	}
	return text, err
}

func (a app) askHidden(ctx context.Context, terminal *os.File, prompt string) ([]byte, error) {
	fd := int(terminal.Fd())
	before, err := term.GetState(fd)
	if err != nil {
		return nil, err
	}
	defer ui.Note(a.Err, "")
	defer func() { _ = term.Restore(fd, before) }() // an interruption would leave the echo off
	if _, err := io.WriteString(a.Err, prompt); err != nil {
		return nil, err
	}
	return wait.Unless(ctx, func() ([]byte, error) { return term.ReadPassword(fd) })
}

func (a app) warn(err error) { ui.Note(a.Err, "warning: %s", err) }
