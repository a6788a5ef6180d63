package csidriver

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
)

// An agent with the manifest's settings serves logs, and is the same daemon after its pod has moved to another node.
func TestKubernetesAgent(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--tls", "--daemons", "1", "--pool-size", e2e.SmallPool)
	tls, pool := filepath.Join(c.Data, "tls"), t.TempDir()
	e2e.Must(t, "ca", "issue", "daemon", "graven-agent-0", "--dir", tls, "--out", tls, "--host", "localhost")
	container := e2e.ContainerOf(t, "agent.yaml")
	admin := func(args ...string) string { return e2e.Must(t, append(args, c.As("admin")...)...) }
	for _, node := range []string{"node-1", "node-2"} {
		fields := map[string]string{"metadata.name": "graven-agent-0", "metadata.namespace": "graven", "spec.nodeName": node}
		env := container.Environ(fields)
		for i := range env {
			env[i] = strings.NewReplacer(
				"=/tls/", "="+tls+"/", "=/var/lib/graven", "="+pool, "https://graven:7070", c.API,
				"0.0.0.0:7071", "127.0.0.1:0", "graven-agent-0.graven-agent.graven.svc:7071", "localhost",
			).Replace(env[i])
		}
		agent := e2e.StartProgram(t, nil, "env", append(append(env, "graven"), container.Args...)...)
		await.Until(t, func() string { return node + ": " + agent.Stderr() }, func() bool {
			out := admin("daemon", "ls")
			return strings.Contains(out, "graven-agent-0") && strings.Contains(out, "host="+node)
		})
		if node == "node-1" {
			admin("log", "create", "l1", "--replicas", "2", "--capacity", e2e.SmallLog)
		}
		await.Until(t, func() string { return agent.Stderr() }, func() bool {
			out, _, status := e2e.Run(t, strings.NewReader(node+"\n"), append([]string{"log", "append", "l1", "-"}, c.As("admin")...)...)
			return status == 0 && strings.Contains(out, "graven-agent-0")
		})
		agent.Send(t, syscall.SIGKILL)
		agent.Exit(t)
	}
}
