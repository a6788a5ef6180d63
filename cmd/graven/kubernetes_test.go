package main

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/settings"
	"github.com/gravenio/graven/test/e2e"
)

var podFields = map[string]string{"metadata.name": "graven-agent-0", "metadata.namespace": "graven", "spec.nodeName": "node-1"}

// The commands know every flag and variable of the manifests, and take their values.
func TestKubernetesSettings(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"server.yaml", "agent.yaml"} {
		c := e2e.ContainerOf(t, file)
		a := &ui.App{Streams: ui.Streams{Err: t.Output()}}
		cmd, args, err := newRootCommand(a).Find(c.Args)
		if err == nil {
			err = cmd.ParseFlags(args)
		}
		if err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		env := c.Environ(podFields)
		if err := a.ApplySettings(cmd, env); err != nil {
			t.Errorf("%s: %v", file, err)
		}
		known := map[string]bool{}
		cmd.Flags().VisitAll(func(f *pflag.Flag) { known[settings.Variable(f.Name)] = ui.IsSetting(f) })
		for _, e := range env {
			if name, _, _ := strings.Cut(e, "="); strings.HasPrefix(name, "GRAVEN_") && !known[name] {
				t.Errorf("%s: graven %s has no setting %s", file, cmd.Name(), name)
			}
		}
	}
}
