package freeze

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// glue runs a hook of the packages against a substitute for its hypervisor's tool.
func (h *host) glue(file, args, output string, status int) {
	h.Helper()
	h.runs("../../../deploy/"+file+"/freeze", args, output, status)
}

func (h *host) runs(program, args, output string, status int) {
	h.Helper()
	if got, code := h.output(program, args); got != output || code != status {
		h.Errorf("%s: got %q and status %d, want %q and %d", args, got, code, output, status)
	}
}

func (h *host) output(program, args string) (_ string, status int) {
	cmd := exec.Command(program, strings.Fields(args)...)
	cmd.Env = append(os.Environ(), "PATH="+h.dir+":"+os.Getenv("PATH"))
	h.put("calls", "")
	got, _ := cmd.Output()
	return strings.TrimSpace(string(got)), cmd.ProcessState.ExitCode()
}

const windowsHasThawed = "couldn't hold writes: fsfreeze is limited up to 10 seconds: "

func TestGlueForLibvirt(t *testing.T) {
	h := newHost(t)
	h.link("testdata/tool", "virsh")
	h.put("list --uuid", "u1\nu2\n")
	h.put("dumpxml u1", "<host transport='unix' socket='/run/graven-v10/v10.sock'/>")
	const domain = "<domain type='kvm' id='7'>\n"
	h.put("dumpxml u2", domain+"<host transport='unix' socket='/run/graven-v1/v1.sock'/>")
	h.glue("libvirt", "guest v1", "u2:7", 0)
	h.glue("libvirt", "guest v", "", 0)
	const source = "<source protocol='nbd' name='%s'>\n<host transport='unix' socket='/run/graven-v1/v1.sock'/>\n"
	h.put("dumpxml u1", fmt.Sprintf(source, "v1@monday"))
	h.put("dumpxml u2", fmt.Sprintf(domain+source+source, "v1@monday", "v1"))
	h.glue("libvirt", "guest v1", "u2:7", 0)
	h.put("dumpxml u1", fmt.Sprintf(source, "v1"))
	h.glue("libvirt", "guest v1", "", 1)

	h.glue("libvirt", "freeze u2:7", "", untouched) // its agent does not answer
	h.called("domtime u2")
	h.put("domtime u2", "Time: 1")
	h.glue("libvirt", "freeze u2:7", "", 1)
	h.put("domfsfreeze u2", "Froze 0 filesystem(s)")
	h.glue("libvirt", "freeze u2:7", "", 1)
	h.put("domfsfreeze u2", "Froze 10 filesystem(s)")
	h.glue("libvirt", "freeze u2:7", "", 0)

	h.glue("libvirt", "thaw u2", "lapsed", 0) // the thaw fails, but its agent is not frozen
	h.put("domtime u2 fails", "error: the agent is frozen")
	h.glue("libvirt", "thaw u2", "", 1)
	h.put("domfsthaw u2", "Thawed 1 filesystem(s)")
	h.glue("libvirt", "thaw u2", "", 0)
	h.glue("libvirt", "thaw u3", "", 0) // it has stopped
	h.put("domfsthaw u2", "Thawed 0 filesystem(s)")
	h.glue("libvirt", "thaw u2", "lapsed", 0)
	h.put("domfsthaw u2 fails", "error: "+windowsHasThawed)
	h.glue("libvirt", "thaw u2", "lapsed", 0)
}

func TestGlueForProxmox(t *testing.T) {
	h := newHost(t)
	h.link("testdata/tool", "qm")
	h.put("status 100 --verbose", "pid: 7\nqmpstatus: running\nstatus: running\n")
	h.put("status 101 --verbose", "qmpstatus: stopped\nstatus: stopped\n")
	for volume, vm := range map[string]string{
		"vm-100-disk-0": "100:7", "a.vm-100-x.1": "100:7", "vm-101-a": "", "vm-102-a": "", "v1": "",
	} {
		h.glue("proxmox", "guest "+volume, vm, 0)
	}

	h.put("guest cmd 100 fsfreeze-status", "thawed\n")
	h.glue("proxmox", "freeze 100:7", "", untouched) // its settings can't be read
	h.put("config 100 --current", "lock: backup\n")
	h.glue("proxmox", "freeze 100:7", "", untouched)
	h.put("config 100 --current", "agent: 1\n")
	h.put("guest cmd 100 fsfreeze-freeze", `{"error": {"desc": "failed"}}`)
	h.glue("proxmox", "freeze 100:7", "", 1)
	h.put("guest cmd 100 fsfreeze-freeze", "0\n")
	h.glue("proxmox", "freeze 100:7", "", 1)
	h.put("guest cmd 100 fsfreeze-freeze", "2\n")
	for _, agent := range []string{
		"1,freeze-fs=0", "enabled=1,freeze-fs-on-backup=0,type=isa", "guest-fsfreeze=no,enabled=1", "1,freeze-fs=Off",
		"1,freeze-fs=false",
	} {
		h.put("config 100 --current", "agent: "+agent+"\n")
		h.glue("proxmox", "freeze 100:7", "exempt", untouched)
		h.called("config 100 --current")
	}
	h.put("config 100 --current", "agent: 1,fstrim_cloned_disks=0,freeze-fs=1\ndescription: agent: 1,freeze-fs=0\n")
	h.glue("proxmox", "freeze 100:7", "", 0)
	h.put("guest cmd 100 fsfreeze-status", "frozen\n")
	h.glue("proxmox", "freeze 100:7", "", untouched)

	h.glue("proxmox", "thaw 100", "", 1)
	h.put("guest cmd 100 fsfreeze-thaw", "2\n")
	h.glue("proxmox", "thaw 100", "", 0)
	h.glue("proxmox", "thaw 101", "", 0)
	for _, answer := range []string{"0\n", `{"error": {"desc": "` + windowsHasThawed + `"}}`} {
		h.put("guest cmd 100 fsfreeze-thaw", answer)
		h.glue("proxmox", "thaw 100", "lapsed", 0)
	}
	h.put("guest cmd 100 fsfreeze-thaw", `{"error": {"desc": "failed"}}`)
	h.glue("proxmox", "thaw 100", "", 1)
	h.put("guest cmd 100 fsfreeze-status", "thawed\n")
	h.glue("proxmox", "thaw 100", "lapsed", 0)
}

// The usual cure for a guest that hangs in its freeze is a restart, often without its agent. The guest may be stopped
// for less time than the freezer pauses.
func TestRestartedGuestIsNotFrozen(t *testing.T) {
	h := newHost(t)
	h.link("testdata/tool", "virsh")
	h.link("testdata/tool", "qm")
	start := func(run string) {
		h.put("list --uuid", "u1\n")
		h.put("dumpxml u1", "<domain type='kvm' id='"+run+"'>\n<host socket='/run/graven-v1/v1.sock'/>")
		h.put("domid u1", run+"\n")
		h.put("status 100 --verbose", "pid: "+run+"\nqmpstatus: running\nstatus: running\n")
	}
	for hook, volume := range map[string]string{"libvirt": "v1", "proxmox": "vm-100-disk-0"} {
		start("7")
		guest, _ := h.output("../../../deploy/"+hook+"/freeze", "guest "+volume)
		h.glue(hook, "thaw "+guest, "", 1)
		start("71")
		h.glue(hook, "thaw "+guest, "lapsed", 0)
		h.put("domid u1 fails", "error: no connection")
		h.put("status 100 --verbose fails", "ipcc_send_rec failed")
		h.glue(hook, "thaw "+guest, "", 1)
		h.must(errors.Join(os.Remove(h.path("domid u1 fails")), os.Remove(h.path("status 100 --verbose fails"))))
	}
}

func TestSavedGuestStaysFrozen(t *testing.T) {
	h := newHost(t)
	h.link("testdata/tool", "virsh")
	h.link("testdata/tool", "qm")
	h.put("list --uuid", "")
	h.put("domstate --reason u1", "shut off (saved)\n")
	h.glue("libvirt", "thaw u1:7", "", 1)
	h.put("domstate --reason u1", "shut off (unknown)\n") // libvirt has been restarted
	h.put("dominfo u1", "Managed save:   yes\n")
	h.glue("libvirt", "thaw u1:7", "", 1)
	h.put("dominfo u1", "Managed save:   no\n")
	h.glue("libvirt", "thaw u1:7", "", 0)

	h.put("list --uuid", "u1\n")
	h.put("domid u1", "8\n")
	h.put("domstate --reason u1", "running (restored)\n")
	h.glue("libvirt", "thaw u1:7", "", 1) // its agent does not answer yet
	h.put("domstate --reason u1", "running (unpaused)\n")
	h.glue("libvirt", "thaw u1:7", "", 1)
	h.put("domfsthaw u1", "Thawed 1 filesystem(s)")
	h.glue("libvirt", "thaw u1:7", "", 0)

	h.put("status 100 --verbose", "lock: suspended\nqmpstatus: stopped\nstatus: stopped\n")
	h.glue("proxmox", "thaw 100:7", "", 1)
	h.put("status 100 --verbose", "pid: 8\nqmpstatus: running\nstatus: running\nuptime: 2\n")
	h.glue("proxmox", "thaw 100:7", "", 1) // its agent does not answer yet
	h.put("status 100 --verbose", "pid: 8\nqmpstatus: paused\nstatus: running\nuptime: 40\n")
	h.glue("proxmox", "thaw 100:7", "", 1)
	h.put("status 100 --verbose", "pid: 8\nqmpstatus: running\nstatus: running\nuptime: 30\n")
	h.glue("proxmox", "thaw 100:7", "lapsed", 0)
	h.put("guest cmd 100 fsfreeze-status", "frozen\n")
	h.glue("proxmox", "thaw 100:7", "", 1)
}

func TestHookOfTheManual(t *testing.T) {
	h := newHost(t)
	page, err := os.ReadFile("../../../docs/volumes/freeze.md")
	h.must(err)
	_, example, _ := strings.Cut(string(page), "#!/bin/sh\n")
	example, _, _ = strings.Cut(example, "```")
	h.put("example", example)
	h.link("testdata/tool", "fsfreeze")
	h.link("testdata/tool", "mountpoint")
	freeze, thaw := h.path("example")+" freeze db", h.path("example")+" thaw db"
	h.put("--freeze db", "")
	h.put("--unfreeze db", "")

	h.runs("sh", freeze, "", untouched) // it is not mounted
	h.runs("sh", thaw, "lapsed", 0)
	h.called("-q db") // fsfreeze would thaw the file system around the folder

	h.put("-q db", "")
	h.runs("sh", freeze, "", 0)
	h.runs("sh", thaw, "", 0)
	h.put("--freeze db fails", "fsfreeze: db: freeze failed: Device or resource busy") // another program's freeze
	h.runs("sh", freeze, "", untouched)
	h.put("--unfreeze db fails", "fsfreeze: db: unfreeze failed: Invalid argument")
	h.runs("sh", thaw, "lapsed", 0)
	h.put("--unfreeze db fails", "fsfreeze: db: unfreeze failed: Input/output error")
	h.runs("sh", thaw, "", 1)
}

// A storage's policies are for its containers, too, and no later freeze would end their alarms.
func TestProxmoxContainerIsExempt(t *testing.T) {
	h := newHost(t)
	h.link("testdata/tool", "qm")
	h.link("testdata/tool", "pct")
	h.put("status 100", "status: running\n")
	h.put("hooks/proxmox.sh", "#!/bin/sh\nPATH="+h.dir+":$PATH exec "+h.path("proxmox")+` "$@"`)
	h.link("../../../deploy/proxmox/freeze", "proxmox")
	h.must(errors.Join(os.Chmod(h.path("hooks/proxmox.sh"), 0o700), os.Rename(h.path("hooks/test"), h.path("own"))))
	f := &Freezer{Hooks: h.path("hooks")}
	for volume, want := range map[string]bool{"vm-100-disk-0": true, "vm-101-disk-0": false, "v1": false} {
		if _, err := f.find(t.Context(), volume); err == nil || IsExempt(err.Error()) != want {
			t.Errorf("%s: got %v, want exempt: %t", volume, err, want)
		}
	}

	h.put("hooks/zown", "#!/bin/sh\necho ct100")
	h.must(os.Chmod(h.path("hooks/zown"), 0o700))
	if s, err := f.find(t.Context(), "vm-100-disk-0"); err != nil || s.Name != "ct100" {
		t.Errorf("the operator's hook for containers is passed over: %v", err)
	}
}

// An operator who has written a hook for containers wants them frozen, whichever name that hook has.
func TestExemptionHidesNoHookThatFails(t *testing.T) {
	h := newHost(t)
	h.put("hooks/m", "#!/bin/sh\necho exempt; exit 75")
	h.must(errors.Join(os.Chmod(h.path("hooks/m"), 0o700), os.Remove(h.path("hooks/test"))))
	for _, own := range []string{"hooks/a", "hooks/z"} {
		h.put(own, "#!/bin/sh\necho no database >&2; exit 1")
		h.must(os.Chmod(h.path(own), 0o700))
		_, err := (&Freezer{Hooks: h.path("hooks")}).find(t.Context(), "v1")
		if err == nil || IsExempt(err.Error()) || !strings.Contains(err.Error(), "no database") {
			t.Errorf("%s: got %v, want the hook's error", own, err)
		}
		h.must(os.Remove(h.path(own)))
	}
}
