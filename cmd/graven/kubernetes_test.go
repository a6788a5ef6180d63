package main

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/settings"
	"github.com/gravenio/graven/internal/test/await"
)

// podSpec is what the tests need to know of a Deployment or StatefulSet.
type podSpec struct {
	Spec struct {
		Template struct {
			Spec struct {
				Containers []podContainer
			}
		}
	}
}

type podContainer struct {
	Args []string
	Env  []struct {
		Name, Value string
		ValueFrom   struct {
			FieldRef struct {
				FieldPath string `yaml:"fieldPath"`
			} `yaml:"fieldRef"`
		} `yaml:"valueFrom"`
	}
}

// environ is the container's environment, as Kubernetes expands it.
func (c podContainer) environ(fields map[string]string) (env []string) {
	var known []string
	for _, e := range c.Env {
		value := e.Value + fields[e.ValueFrom.FieldRef.FieldPath]
		value = strings.NewReplacer(known...).Replace(value)
		known = append(known, "$("+e.Name+")", value)
		env = append(env, e.Name+"="+value)
	}
	return env
}

// containerOf returns the only container in a file of deploy/kubernetes.
func containerOf(t *testing.T, file string) podContainer {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../deploy/kubernetes", file))
	if err != nil {
		t.Fatal(err)
	}
	var found []podContainer
	for part := range strings.SplitSeq(string(text), "\n---\n") {
		var p podSpec
		if err := yaml.Unmarshal([]byte(part), &p); err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		found = append(found, p.Spec.Template.Spec.Containers...)
	}
	if len(found) != 1 {
		t.Fatalf("%s has %d containers", file, len(found))
	}
	return found[0]
}

var podFields = map[string]string{"metadata.name": "graven-agent-0", "metadata.namespace": "graven", "spec.nodeName": "node-1"}

// The commands know every flag and variable of the manifests, and take their values.
func TestKubernetesSettings(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"server.yaml", "agent.yaml"} {
		c := containerOf(t, file)
		a := &ui.App{Streams: ui.Streams{Err: t.Output()}}
		cmd, args, err := newRootCommand(a).Find(c.Args)
		if err == nil {
			err = cmd.ParseFlags(args)
		}
		if err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		env := c.environ(podFields)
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

// An agent with the manifest's settings serves logs, and is the same daemon after its pod has moved to another node.
func TestKubernetesAgent(t *testing.T) {
	skipShort(t)
	c := startDev(t, t.TempDir(), "--tls", "--daemons", "1", "--pool-size", smallPool)
	tls, pool := filepath.Join(c.data, "tls"), t.TempDir()
	must(t, "ca", "issue", "daemon", "graven-agent-0", "--dir", tls, "--out", tls, "--host", "localhost")
	container := containerOf(t, "agent.yaml")
	admin := func(args ...string) string { return must(t, append(args, c.as("admin")...)...) }
	for _, node := range []string{"node-1", "node-2"} {
		fields := map[string]string{"metadata.name": "graven-agent-0", "metadata.namespace": "graven", "spec.nodeName": node}
		env := container.environ(fields)
		for i := range env {
			env[i] = strings.NewReplacer(
				"=/tls/", "="+tls+"/", "=/var/lib/graven", "="+pool, "https://graven:7070", c.api,
				"0.0.0.0:7071", "127.0.0.1:0", "graven-agent-0.graven-agent.graven.svc:7071", "localhost",
			).Replace(env[i])
		}
		agent := startProgram(t, nil, "env", append(append(env, "graven"), container.Args...)...)
		await.Until(t, func() string { return node + ": " + agent.stderr() }, func() bool {
			out := admin("daemon", "ls")
			return strings.Contains(out, "graven-agent-0") && strings.Contains(out, "host="+node)
		})
		if node == "node-1" {
			admin("log", "create", "l1", "--replicas", "2", "--capacity", smallLog)
		}
		await.Until(t, func() string { return agent.stderr() }, func() bool {
			out, _, status := graven(t, strings.NewReader(node+"\n"), append([]string{"log", "append", "l1", "-"}, c.as("admin")...)...)
			return status == 0 && strings.Contains(out, "graven-agent-0")
		})
		agent.signal(t, syscall.SIGKILL)
		agent.exit(t)
	}
}
