package kubernetes

import (
	"os/exec"
	"path"
	"strings"
	"syscall"
	"time"

	"github.com/gravenio/graven/internal/subprocess"
)

// pod is what the tests need to know of the controller's pod.
type pod struct {
	Metadata struct{ Name, Namespace string }
	Spec     struct {
		ServiceAccountName string
		SecurityContext    struct{ RunAsUser, RunAsGroup uint32 }
		Containers         []container
		Volumes            []struct {
			Name   string
			Secret struct{ SecretName string }
		}
	}
}

type container struct {
	Name, Image string
	Args        []string
	Env         []struct {
		Name, Value string
		ValueFrom   struct {
			FieldRef     struct{ FieldPath string }
			SecretKeyRef struct{ Name, Key string }
		}
	}
	VolumeMounts []struct{ Name, MountPath string }
}

// program is the entry point of the container's image.
func (c container) program() string {
	name, _, _ := strings.Cut(path.Base(c.Image), ":")
	return name
}

// runController plays kubelet for the controller's pod. Each container is a process with the pod's
// user, arguments, variables, secrets and service account, in a root folder that has nothing else.
func (c cluster) runController() (stop func()) {
	c.T.Helper()
	c.Await("true", `kubectl -n graven get deployment graven-csi-controller -o json | jq '.status.observedGeneration == .metadata.generation and .status.replicas == 1 and .status.updatedReplicas == 1'`)
	var p pod
	c.decode(`kubectl -n graven get pods -l app=graven-csi-controller -o json | jq '.items[] | select(.metadata.deletionTimestamp == null)'`, &p)
	root := c.Dir + "/" + p.Metadata.Name
	c.Run(`account=` + root + `/var/run/secrets/kubernetes.io/serviceaccount
		mkdir -p $account
		kubectl -n graven create token ` + p.Spec.ServiceAccountName + ` >$account/token
		install -m 644 kube-ca/ca.crt $account
		printf graven >$account/namespace`)
	var running []*subprocess.Process
	for _, k := range p.Spec.Containers {
		c.Run(`program=$(command -v ` + k.program() + `); cp "$program" ` + root + `
			{ ldd "$program" || true; } | { grep -o '/[^ ]*' || true; } | xargs -r cp --parents --dereference --target-directory ` + root)
		c.mountVolumes(p, k, root)
		cmd := &exec.Cmd{Path: "/" + k.program(), Args: append([]string{k.program()}, k.Args...), Dir: "/", Env: c.environment(p, k)}
		user := p.Spec.SecurityContext
		cmd.SysProcAttr = &syscall.SysProcAttr{Chroot: root, Credential: &syscall.Credential{Uid: user.RunAsUser, Gid: user.RunAsGroup}}
		running = append(running, c.StartCommand("pod-"+k.Name, cmd))
	}
	return func() {
		c.T.Helper()
		for i, r := range running {
			select {
			case <-r.Done():
				c.T.Errorf("the container %s has ended: %v", p.Spec.Containers[i].Name, r.Err())
			default:
			}
		}
		subprocess.Stop(time.Minute, running...)
		c.Want("", "! grep -E 'forbidden|Failed to watch' pod-*.log") // a right or a definition is missing
	}
}

func (c cluster) mountVolumes(p pod, k container, root string) {
	for _, mount := range k.VolumeMounts {
		c.Run("install -d -m 777 " + root + mount.MountPath)
		for _, v := range p.Spec.Volumes {
			if v.Name == mount.Name && v.Secret.SecretName != "" {
				for name, text := range c.secret(v.Secret.SecretName) {
					c.Write(path.Join(p.Metadata.Name, mount.MountPath, name), string(text))
				}
			}
		}
	}
}

func (c cluster) environment(p pod, k container) []string {
	env := []string{"KUBERNETES_SERVICE_HOST=" + serviceAddress, "KUBERNETES_SERVICE_PORT=443"}
	fields := map[string]string{"metadata.name": p.Metadata.Name, "metadata.namespace": p.Metadata.Namespace}
	for _, e := range k.Env {
		value := e.Value + fields[e.ValueFrom.FieldRef.FieldPath]
		if from := e.ValueFrom.SecretKeyRef; from.Name != "" {
			value = string(c.secret(from.Name)[from.Key])
		}
		env = append(env, e.Name+"="+value)
	}
	return env
}

func (c cluster) secret(name string) map[string][]byte {
	c.T.Helper()
	var s struct{ Data map[string][]byte }
	c.decode("kubectl -n graven get secret -o json "+name, &s)
	return s.Data
}
