package kubernetes

import (
	"os/exec"
	"syscall"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/gravenio/graven/internal/subprocess"
	"github.com/gravenio/graven/test/lab"
)

// The chart's server runs in the files of the image. Its client comes from another address after each restart.
func TestShareLocksSurviveANewAddress(t *testing.T) {
	l := lab.New(t)
	l.Run(`mkdir -p root/{dev,proc,export} files; touch files/db; mke2fs -q -t ext4 -d files disk.img 64M
		tar -C root -xf "` + l.Tools + `/image-base-amd64.tar.gz"
		git -C "$repository" archive 469995b9:deploy/kubernetes csi | tar -x`)
	step := func(chart, node, from string, reclaim bool, want int) {
		t.Helper()
		server := startShareServer(l, chart)
		if got := connectNFS(t, node, from, "127.0.0.1").lock("db", reclaim); got != want {
			t.Fatalf("%s gets the status %d for its lock from %s, want %d", node, got, from, want)
		}
		l.Check(server.Signal(syscall.SIGKILL))
		<-server.Done()
		l.Await("", "losetup --associated disk.img")
	}

	step(" csi", "n1", "127.0.0.2", false, nfsOK) // it stores the records that 0.11.0 has left
	step(chart, "n1", "127.0.0.3", true, nfsOK)
	step(chart, "n1", "127.0.0.4", true, nfsOK)
	for _, stranger := range []string{"n2", "n3"} { // n1 misses two grace periods that don't end
		step(chart, stranger, "127.0.0.4", true, nfsNoGrace)
	}
	step(chart, "n1", "127.0.0.5", true, nfsOK)
}

// startShareServer starts the container of a chart's PodTemplate, with disk.img as its volume.
func startShareServer(l *lab.Lab, chart string) *subprocess.Process {
	l.T.Helper()
	var pod struct {
		Template struct {
			Spec struct {
				Containers []struct {
					Command []string
					Env     []struct{ Name, Value string }
				}
			}
		}
	}
	text := l.Run("helm template" + chart + required + ` -s templates/shares.yaml | sed -n '/^kind: PodTemplate/,$p'`)
	l.Check(yaml.Unmarshal([]byte(text), &pod))
	container := pod.Template.Spec.Containers[0]

	args := []string{"--mount", "sh", "-ec", `mount -o loop disk.img root/export; mount --bind /dev root/dev
		mount -t proc proc root/proc; mount -t tmpfs tmp root/tmp; mount -t tmpfs run root/run
		exec chroot root env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin "$@"`, "-"}
	for _, variable := range container.Env {
		args = append(args, variable.Name+"="+variable.Value)
	}
	cmd := exec.Command("unshare", append(args, container.Command...)...)
	cmd.Dir = l.Dir
	return l.StartCommand("ganesha", cmd)
}
