package clients

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/browser"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

// operator uses the dashboard of a cluster.
type operator struct {
	*e2e.Dev
	t                *testing.T
	ctx              context.Context
	files, downloads string
}

func newOperator(t *testing.T, flags ...string) *operator {
	t.Helper()
	e2e.Long(t)
	o := &operator{t: t, files: t.TempDir(), downloads: t.TempDir()}
	o.ctx = browser.Start(t, chromedp.IgnoreCertErrors)
	o.Dev = e2e.StartDev(t, t.TempDir(), append([]string{"--pool-size", "2GiB"}, flags...)...)
	o.look("start", browser.SaveDownloads(o.downloads), o.open("volumes"))
	return o
}

func (o *operator) open(hash string) step { return chromedp.Navigate(o.API + "/#/" + hash) }

func (o *operator) look(name string, steps ...step) {
	o.t.Helper()
	browser.Look(o.ctx, o.t, name, steps...)
}

// answer opens and fills a dialog by the steps, sends it, and awaits the report of its success.
func (o *operator) answer(name, report string, steps ...step) {
	o.t.Helper()
	o.look(name, append(steps, browser.Has("#ask[open]"))...)
	o.look(name+"-done", chromedp.Click("#ask-submit"), browser.Lacks("#ask[open]"), reports(report),
		browser.Holds(`document.querySelector("#reports button")?.click(), !document.querySelector("#reports button")`))
}

// refused opens and fills a dialog by the steps, sends it, and awaits an error.
func (o *operator) refused(name, why string, steps ...step) {
	o.t.Helper()
	o.look(name, append(steps, browser.Press("#ask-submit"), browser.Shows("#ask-error", why))...)
}

// choose writes files, and chooses them in the dialog.
func (o *operator) choose(files map[string][]byte) step {
	var paths []string
	for name, data := range files {
		paths = append(paths, filepath.Join(o.files, name))
		e2e.WriteFile(o.t, paths[len(paths)-1], string(data))
	}
	return chromedp.SetUploadFiles("#ask[open] #ask-files", paths)
}

// saved waits for a download, and removes its file.
func (o *operator) saved(name string) (data []byte) {
	o.t.Helper()
	file := filepath.Join(o.downloads, name)
	await.Until(o.t, "the browser has saved "+name, func() bool {
		data, _ = os.ReadFile(file)
		return len(data) > 0 && os.Remove(file) == nil
	})
	return data
}

func pick(volume string) step { return browser.Press("[data-volume=" + volume + "] input") }

// ofSnapshot names its snapshot, because the page may still list the temporary one of an upload or a download.
func ofSnapshot(action string) step {
	return browser.Press("[data-snapshot=monday] [data-action=" + action + "]")
}

// The buttons that move data, with a token. Each result is downloaded and compared.
func TestDashboardMovesData(t *testing.T) {
	o := newOperator(t, "--tls")
	printed := e2e.Must(t, "token", "new", "alice", "--role", "client", "--file", filepath.Join(o.Data, "tls", "tokens"))
	o.look("signed-in", browser.Shows("#link", "not signed in"),
		signInWith(regexp.MustCompile(`graven_\S+`).FindString(printed)))
	db, wal, other := e2e.RandomBytes(1, 8<<20), e2e.RandomBytes(2, 4<<20), e2e.RandomBytes(3, 8<<20)
	o.answer("upload-two", "Uploaded 2 volumes", press("upload-new"),
		o.choose(map[string][]byte{"db.raw": db, "<b>My WAL.img": wal}))
	o.refused("upload-taken", "db", press("upload-new"), o.choose(map[string][]byte{"db.raw": other}))
	o.answer("snapshot-two", "Took snapshot monday of 2 volumes", browser.Press("#ask-cancel"),
		pick("db"), pick("b-my-wal"), press("snapshot"), fill("name", "monday"), fill("together", "yes"))

	overwrite := func() {
		o.refused("overwrite-unconfirmed", "name is db", o.open("volumes/db"), press("upload"), asks("permanently"),
			o.choose(map[string][]byte{"other.raw": other}), fill("confirm", "yes"))
		o.answer("overwrite", "Replaced the data of volume db", fill("confirm", "db"))
	}
	overwrite()
	o.answer("download", "downloading volume db", press("download"))
	e2e.Compare(t, o.saved("db.raw"), other)
	o.look("streamed", browser.Has("iframe"), browser.Lacks(`[data-snapshot^="download:"]`))
	o.answer("download-diff", "db@monday", ofSnapshot("download"), fill("format", "diff"))
	diff := o.saved("db@monday.diff")
	o.refused("rollback-unconfirmed", "name is db", ofSnapshot("rollback"), asks("permanently"), fill("confirm", "y"))
	o.answer("rollback", "Rolled back volume db to monday", fill("confirm", "db"))
	o.answer("download", "downloading", press("download"))
	e2e.Compare(t, o.saved("db.raw"), db)

	overwrite()
	o.answer("clone", "Cloned volume copy", ofSnapshot("clone"), fill("name", "copy"))
	o.answer("rollback-two", "Rolled back 2 volumes to monday", o.open("volumes"), pick("db"), pick("b-my-wal"),
		press("rollback"), fill("confirm", "2 volumes"))
	o.answer("download-two", "downloading 2 volumes", press("download"))
	e2e.Compare(t, o.saved("db.raw"), db)
	e2e.Compare(t, o.saved("b-my-wal.raw"), wal)
	o.answer("flatten", "Flattened volume copy", pick("copy"), press("flatten"), asks("leaves out b-my-wal, db"))
	if from := o.Show().Volume("copy").ClonedFrom; from != nil {
		t.Errorf("the flattened volume is a clone of %+v", from)
	}

	o.answer("upload-diff", "Uploaded volume back", press("upload-new"), o.choose(map[string][]byte{"x.diff": diff}),
		fill("name", "back"), chromedp.SetValue("#ask-encrypt", "yes"))
	if o.Volume("back").Encryption == nil {
		t.Error("the uploaded volume is not encrypted")
	}
	o.refused("delete-unconfirmed", "selected 3 volumes", press("delete"), fill("confirm", "2 volumes"))
	o.answer("delete-three", "Deleted 3 volumes", fill("confirm", "3 volumes"))
	o.answer("download-without-worker", "downloading volume back", browser.Shows("h2", "Volumes (1)"),
		browser.Holds("delete Navigator.prototype.serviceWorker"), pick("back"), press("download"))
	e2e.Compare(t, o.saved("back.raw"), db)
}

// A guest can write anything to the beginning of its disk, such as an archive.
func TestDashboardUploadsARawImageThatLooksLikeAnotherFormat(t *testing.T) {
	o := newOperator(t)
	image := func(seed uint64) []byte {
		return append([]byte("QFI\xfb\x00\x00\x00\x03"), e2e.RandomBytes(seed, 1<<20-8)...)
	}
	o.refused("detected", "format=raw", press("upload-new"), o.choose(map[string][]byte{"db.raw": image(1)}))
	o.answer("new", "Uploaded volume db", fill("format", "raw"))
	o.answer("replaced", "Replaced the data of volume db", o.open("volumes/db"), press("upload"),
		o.choose(map[string][]byte{"other.raw": image(2)}), fill("format", "raw"), fill("confirm", "db"))
	o.answer("download", "downloading volume db", press("download"))
	e2e.Compare(t, o.saved("db.raw"), image(2))
}

// A host loses its power, and the operator moves its volumes. The other buttons for serving follow.
func TestDashboardActsOnAnIncident(t *testing.T) {
	disk.Tool(t, "qemu-io")
	o := newOperator(t, "--ttl", e2e.ShortLease.String())
	var gateways []*e2e.Gateway
	for name, host := range map[string]string{"db": "d3", "web": "kvm1"} {
		e2e.Must(t, "volume", "create", name, "--size", "8MiB", "--capacity", "64MiB", "--api", o.API)
		gateways = append(gateways, o.ServeVolume(t, name, "--hostname", host))
		gateways[len(gateways)-1].Must("write -P 7 0 4k")
	}
	o.refused("takeover-served", "name is db", pick("db"), press("takeover"), asks("A gateway serves db"),
		fill("host", "d1"), fill("confirm", "y"))
	o.answer("download-served", "downloading volume db", browser.Press("#ask-cancel"), press("download"))
	if image := o.saved("db.raw"); len(image) != 8<<20 || image[0] != 7 {
		t.Errorf("the image has %d bytes, and begins with %d", len(image), image[0])
	}
	for _, g := range gateways {
		g.Process.Send(t, syscall.SIGKILL)
	}
	o.Kill("d3")
	onBothScreens(o.ctx, t, "power-cut", o.open(""), browser.Shows("#summary", "(d3): 2 volumes have lost their"),
		browser.Has("#overview"), browser.Lacks("#alarm-list li + li"))
	o.answer("takeover", "Host d1 has 2 volumes now", browser.Press("#state [data-action=takeover]"), fill("host", "d1"))
	_, command := o.Agent("d3")
	e2e.Start(t, nil, command...)
	for _, name := range []string{"db", "web"} {
		if hosts := o.Volume(name).Hosts; len(hosts) != 1 || hosts[0].Host != "d1" || !hosts[0].Pinned {
			t.Errorf("the hosts of %s: %+v", name, hosts)
		}
		g := o.ServeVolume(t, name, "--hostname", "d1")
		g.Must("read -P 7 0 4k")
		o.look("host", o.open("hosts/d1"), browser.Has("[data-volume="+name+"]"), browser.Has("[data-daemon=d1]"))
		g.Stop()
	}
	o.answer("maintain", "Began the maintenance of daemon d1", press("maintain"), asks("may not go down now"))
	o.look("maintained", browser.Shows("[data-daemon=d1]", "maintenance until"))
	o.answer("unmaintain", "Ended the maintenance of daemon d1", press("unmaintain"))
	o.look("usable", o.open(""), browser.Shows("#tiles", "by volumes with 2 copies"), o.open("hosts/d1"))
	o.answer("drain", "Began to drain daemon d1", press("drain"))
	o.AwaitState("d1", openapi.DaemonDraining)
	o.answer("undrain", "Stopped draining daemon d1", press("undrain"))
	o.AwaitState("d1", openapi.DaemonUp)

	o.answer("release", "Released 2 volumes", o.open("volumes"), browser.Shows("h2", "Volumes (2)"),
		browser.Press("#select-all"), press("release"))
	o.answer("publish", "Published 2 volumes", press("publish"))
	await.Until(t, "db is served", func() bool { return o.Volume("db").Publication.State == "serving" })
	uri := "nbd://" + o.Volume("db").Publication.Proxies[0].Address + "/db"
	e2e.Output(t, "qemu-io", "-f", "raw", "-c", "read -P 7 0 4k", uri)
	o.answer("takeover-published", "Host kvm2 has 2 volumes", press("takeover"), fill("host", "kvm2"),
		fill("confirm", "2 volumes"))
	o.answer("unpublish", "Unpublished 2 volumes", press("unpublish"), asks("2 clients will be evicted"),
		fill("confirm", "2 volumes"))
	if p := o.Volume("web").Publication; p != nil {
		t.Errorf("web is still published: %+v", p)
	}

	o.answer("map", "-S DHHC-1:00:", o.open("volumes/db"), press("map"), fill("host", " kvm3 "),
		fill("nqn", "nqn.<b>"))
	unmap := []step{browser.Shows("#data", "NVMe path 127.0.0.1:"), press("unmap"), fill("confirm", "db")}
	o.answer("unmap", "grep -h "+o.Volume("db").VolumeID+" /sys/class/nvme", unmap...)
	o.answer("map-keyless", "Mapped volume db to host kvm4", press("map"), fill("host", "kvm4"), fill("nqn", "nqn.4"),
		fill("keyless", "yes"))
	o.answer("map-again", "The mapping has no key", press("map"), fill("host", "kvm4"))
	o.answer("unmap-keyless", "Unmapped volume db from host kvm4", unmap...)
	if clients := o.Volume("db").Clients.Items; len(clients) != 1 || clients[0].Mapping != nil {
		t.Errorf("db has the clients %+v, want only the evicted one", clients)
	}
}
