package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/hostcmd"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

func eachFlag(visit func(cmd *cobra.Command, f *pflag.Flag)) {
	ui.VisitCommands(newRootCommand(&ui.App{}), func(cmd *cobra.Command) {
		if !strings.HasPrefix(cmd.CommandPath(), "graven completion") { // cobra's own
			cmd.LocalFlags().VisitAll(func(f *pflag.Flag) { visit(cmd, f) })
		}
	})
}

func TestEverySwitchTakesWords(t *testing.T) {
	t.Parallel()
	eachFlag(func(cmd *cobra.Command, f *pflag.Flag) {
		if f.Value.Type() != "bool" {
			return
		}
		for text, want := range map[string]string{"no": "false", "Yes": "true", "off": "false", "1": "true"} {
			if err := f.Value.Set(text); err != nil || f.Value.String() != want {
				t.Errorf("%s --%s=%s: got %s, %v; want %s", cmd.CommandPath(), f.Name, text, f.Value, err, want)
			}
		}
	})
}

func TestNoFlagNamesAFunctionOfGo(t *testing.T) {
	t.Parallel()
	namesFunction := regexp.MustCompile(`Parse|strconv`)
	eachFlag(func(cmd *cobra.Command, f *pflag.Flag) {
		if err := f.Value.Set("perhaps"); err != nil && namesFunction.MatchString(err.Error()) {
			t.Errorf("%s --%s: %v", cmd.CommandPath(), f.Name, err)
		}
	})
}

// cobra adds these switches by itself.
func TestSwitchesOfCobraTakeWords(t *testing.T) {
	t.Parallel()
	for _, line := range []string{
		"--help=yes", "--version=yes", "volume ls --help=yes", "version --help=no",
		"completion bash --no-descriptions=no",
	} {
		var out strings.Builder
		if status := run(t.Context(), strings.Fields(line), ui.Streams{Out: &out, Err: &out}); status != 0 {
			t.Errorf("%s: got the status %d and %q, want 0", line, status, &out)
		}
	}
}

func TestNegativeDurationsAreRefused(t *testing.T) {
	t.Parallel()
	for _, line := range []string{
		"backup restore --all --newer-than", "token new ann --role viewer --expires", "support --since",
		"volume publish v --timeout",
	} {
		var out strings.Builder
		args := strings.Fields(line + " -3d --api http://127.0.0.1:1")
		status := run(t.Context(), args, ui.Streams{Out: &out, Err: &out})
		if status != ui.ExitUsage || !strings.Contains(out.String(), "is -72h0m0s: must not be negative") {
			t.Errorf("%s -3d: got the status %d and %q, want a refusal", line, status, &out)
		}
	}
}

func TestZeroThatMeansNoLimitIsNamed(t *testing.T) {
	t.Parallel()
	for _, line := range []string{
		"backup restore --all --target t --api http://127.0.0.1:1 --newer-than",
		"token new ann --role viewer --file " + t.TempDir() + "/tokens --expires",
	} {
		for value, want := range map[string]bool{"0d": true, "1d": false} {
			var out strings.Builder
			run(t.Context(), strings.Fields(line+" "+value), ui.Streams{Out: &out, Err: &out})
			if got := strings.Contains(out.String(), "is 0, so"); got != want {
				t.Errorf("%s %s: got %q", line, value, &out)
			}
		}
	}
}

func TestRestoreInPlaceWarnsOfAFutureTime(t *testing.T) {
	t.Parallel()
	for at, want := range map[string]bool{"2999-01-01": true, "now": false} {
		var out strings.Builder
		args := strings.Fields("backup restore --all --in-place --target t --api http://127.0.0.1:1 --at " + at)
		run(t.Context(), args, ui.Streams{Out: &out, Err: &out})
		if got := strings.Contains(out.String(), "to repeat this run, give --at 20"); got != want {
			t.Errorf("--at %s: got %q", at, &out)
		}
	}
}

func TestReplacedValueIsNamed(t *testing.T) {
	t.Parallel()
	notify := cmdtest.Command(func(a *ui.App) *cobra.Command { return hostcmd.NewNotify(a, machine.This) })
	for flags, want := range map[string]bool{
		"-o json --output table": true, "-o table -o table": false, "--kind daemon-down --kind policy-late": false,
	} {
		_, stderr, _ := notify.Output(t, strings.Fields("notify silence never "+flags)...)
		if got := strings.Contains(stderr, "only the last one counts"); got != want {
			t.Errorf("%s: got %q; want a warning: %v", flags, stderr, want)
		}
	}
}

// The warning must be true: an operator who reads it believes that a disk or a recipient is left out.
func TestOnlyALostValueGetsAWarning(t *testing.T) {
	t.Parallel()
	eachFlag(func(cmd *cobra.Command, f *pflag.Flag) {
		if f.Value.Set("11") != nil || f.Value.Set("22") != nil {
			return
		}
		isLost := !strings.Contains(f.Value.String(), "11")
		if got := repeatWarning(cmd, "--"+f.Name+"=11", "--"+f.Name+"=22"); (got != "") != isLost {
			t.Errorf("%s --%s has the value %s, and the warning %q", cmd.CommandPath(), f.Name, f.Value, got)
		}
	})
}

func repeatWarning(cmd *cobra.Command, args ...string) string {
	var out strings.Builder
	ui.WarnOfRepeats(&out, cmd.LocalFlags(), args)
	return out.String()
}

// The switch is on, and the word can even become a name: `volume create --encrypt no` makes an encrypted volume "no".
func TestWordAfterASwitchIsNamed(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"policy set nightly --freeze no":       "--freeze=no",
		"volume set --compress Off v1":         "--compress=Off",
		"volume create --encrypt no":           "--encrypt=no",
		"volume rm v1 --snapshots false":       "--snapshots=false",
		"volume ls -r no":                      "-r=no",
		"volume ls --local-time yes":           "--local-time=yes",
		"volume create --encrypt=no":           "",
		"volume set v1 --locality off --iops=": "",
		"volume rm --snapshots 1":              "",
		"volume rm -- --snapshots no":          "",
	} {
		var out strings.Builder
		args := strings.Fields("--api http://127.0.0.1:1 --output none " + line) // no command runs with that output
		run(t.Context(), args, ui.Streams{Out: &out, Err: &out})
		_, got, _ := strings.Cut(out.String(), "is an argument; to set the switch, write ")
		if got, _, _ = strings.Cut(got, "\n"); got != want {
			t.Errorf("%s: got %q, want the advice %q", line, &out, want)
		}
	}
}

func TestSwitchThatIsRepeatedInOtherWordsGetsNoWarning(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]bool{
		"--encrypt --encrypt=on": false, "--encrypt=false --encrypt=No": false, "--encrypt --encrypt=no": true,
	} {
		cmd, flags, err := newRootCommand(&ui.App{}).Find(strings.Fields("volume create " + line))
		if err != nil {
			t.Fatal(err)
		}
		if got := repeatWarning(cmd, flags...); (got != "") != want {
			t.Errorf("%s: got %q; want a warning: %v", line, got, want)
		}
	}
}
