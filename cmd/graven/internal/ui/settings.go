package ui

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/textfile"
	"github.com/gravenio/graven/internal/settings"
)

// SettingKey marks flags that describe where a process runs, and not what one call does. Only these
// can be set in the environment and the config file.
const SettingKey = "graven_setting"

// AsSettings marks all flags of the set as settings, except the named flags.
func AsSettings(fs *pflag.FlagSet, except ...string) {
	fs.VisitAll(func(f *pflag.Flag) {
		if !slices.Contains(except, f.Name) {
			_ = fs.SetAnnotation(f.Name, SettingKey, nil)
		}
	})
}

// IsSetting reports whether a variable or the config file can set the flag.
func IsSetting(f *pflag.Flag) bool {
	_, ok := f.Annotations[SettingKey]
	return ok
}

// ApplySettings sets the flags that the command line does not set, from the environment or else
// from the config file. It stores the values in a.Given.
func (a *App) ApplySettings(cmd *cobra.Command, environ []string) error {
	root := cmd.Root()
	AsSettings(root.PersistentFlags())
	known := SettingNames(root)
	from, err := settings.Locate(environ, a.Config)
	if err != nil {
		return fault.Invalidf("config file: %s", err)
	}
	from, a.adminFileDenied = withAdminFile(from, cmd, AdminFile)
	exportVariables(from.Environ)
	for _, text := range from.DropUnknown(known, RunsForLong(cmd) || cmd.HasParent() && cmd.Parent().Name() == "doctor") {
		Note(a.Err, "warning: %s", text)
	}
	given, failed := givenSettings(cmd.Flags(), from.Variables, from.File, known)
	if failed != nil {
		return fault.Invalidf("%s", failed)
	}
	a.Given, a.sources = given, from
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if g, ok := given[f.Name]; ok && IsSetting(f) {
			failed = cmp.Or(failed, ApplySetting(g, cmd.Flags(), f))
		}
		failed = cmp.Or(failed, checkSign(f))
		if list, ok := f.Value.(pflag.SliceValue); ok && f.Changed && f.Value.Type() == "stringSlice" {
			_ = list.Replace(textfile.List(strings.Join(list.GetSlice(), ","))) // spaces after the commas
		}
		if f.Changed && slices.Contains(WordFlags, f.Name) && f.Value.Type() == "string" {
			_ = f.Value.Set(strings.ToLower(f.Value.String())) // a string takes any text
		}
	})
	return failed
}

// PresentSetting returns a setting as the config file has it now, for a server that follows it without a restart. It
// returns atStart, the value of its flag, if the command line or a variable has set that.
func (a *App) PresentSetting(name, atStart string) (string, error) {
	_, isVariable := a.sources.Variables[name]
	_, isGiven := a.Given[name]
	if a.sources.File == "" || isVariable || (!isGiven && atStart != "") {
		return atStart, nil
	}
	all, err := settings.ReadFile(a.sources.File, nil)
	return strings.Join(all[name].Texts, ","), err
}

// WordFlags take one of a few words, in capital letters too; read-only.
var WordFlags = []string{"durability", "failure-domain", "log-level", "media", "output", "state", "transport", "via"}

// ApplySetting sets a flag.
func ApplySetting(g settings.Value, set *pflag.FlagSet, f *pflag.Flag) error {
	list, isList := f.Value.(pflag.SliceValue)
	if !isList {
		text := strings.Join(g.Texts, ",")
		if f.Value.Type() == "bool" {
			on, err := settings.ParseBool(text)
			if err != nil {
				return fault.Invalidf("%s is %q: must be yes or no", g.Where, g.Texts[0])
			}
			text = strconv.FormatBool(on)
		}
		if err := set.Set(f.Name, text); err != nil {
			return fault.Invalidf("%s: %s", g.Where, err)
		}
		return nil
	}
	var items []string
	for _, text := range g.Texts {
		more := textfile.List(text)
		if f.Name == LabelName && slices.ContainsFunc(more, func(item string) bool { return !strings.Contains(item, "=") }) {
			more = []string{text} // so that the error shows all of it
		}
		items = append(items, more...)
	}
	if err := list.Replace(items); err != nil {
		return fault.Invalidf("%s: %s", g.Where, err)
	}
	f.Changed = true
	return nil
}

// RunsForLong reports whether the command is a server: server, agent, dev, etcd, manager, a volume's
// gateway or the CSI driver.
func RunsForLong(cmd *cobra.Command) bool {
	return cmd.Name() == "serve" || cmd.HasParent() && cmd.Parent().Name() == "csi" ||
		cmd.Parent() == cmd.Root() && slices.Contains([]string{"server", "agent", "dev", "etcd", "manager", HostedGateway}, cmd.Name())
}

// SettingNames are the flags of any command that are settings.
func SettingNames(root *cobra.Command) []string {
	names := map[string]bool{}
	visit := func(f *pflag.Flag) {
		if IsSetting(f) {
			names[f.Name] = true
		}
	}
	VisitCommands(root, func(c *cobra.Command) {
		c.Flags().VisitAll(visit)
		c.PersistentFlags().VisitAll(visit)
	})
	return slices.Sorted(maps.Keys(names))
}

// VisitCommands calls visit for the command and all commands below it.
func VisitCommands(c *cobra.Command, visit func(*cobra.Command)) {
	visit(c)
	for _, sub := range c.Commands() {
		VisitCommands(sub, visit)
	}
}

// flagInText finds the flags that an error names.
var flagInText = regexp.MustCompile(`--([a-z][a-z-]*[a-z])`)

// Origin says which variables or lines of the config file have set the flags that an error names. It
// returns "" if there are none.
func (a *App) Origin(err error) string {
	var parts []string
	for _, m := range flagInText.FindAllStringSubmatch(err.Error(), -1) {
		if g, ok := a.Given[m[1]]; ok && !strings.Contains(err.Error(), g.Where) {
			if part := m[0] + " is set by " + g.Where; !slices.Contains(parts, part) {
				parts = append(parts, part)
			}
		}
	}
	if len(parts) == 0 {
		return ""
	}
	return " (" + strings.Join(parts, ", ") + ")"
}
