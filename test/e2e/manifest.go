package e2e

import (
	"os"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// podSpec is what the tests need to know of a Deployment or StatefulSet.
type podSpec struct {
	Spec struct {
		Template struct {
			Spec struct {
				Containers []Container
			}
		}
	}
}

// Container is a container of a manifest.
type Container struct {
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

// Environ is the container's environment, as Kubernetes expands it.
func (c Container) Environ(fields map[string]string) (env []string) {
	var known []string
	for _, e := range c.Env {
		value := e.Value + fields[e.ValueFrom.FieldRef.FieldPath]
		value = strings.NewReplacer(known...).Replace(value)
		known = append(known, "$("+e.Name+")", value)
		env = append(env, e.Name+"="+value)
	}
	return env
}

// ContainerOf returns the only container in a file of deploy/kubernetes.
func ContainerOf(t *testing.T, file string) Container {
	t.Helper()
	text, err := os.ReadFile(Path("deploy/kubernetes/" + file))
	if err != nil {
		t.Fatal(err)
	}
	var found []Container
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
