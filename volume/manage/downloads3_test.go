package manage_test

import (
	"strings"
	"testing"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/test/miniotest"
	"github.com/gravenio/graven/volume/manage"
)

// The test is not parallel, because it sets the keys in the environment.
func TestDownloadFromS3(t *testing.T) {
	s3 := miniotest.Start(t)
	s3.MakeBucket(t, "volumes")
	for _, v := range s3.Env() {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, value)
	}
	o := small(8 << 20)
	o.Store = "s3://volumes/a?endpoint=" + s3.Endpoint
	d := newDisk(t, o)
	v := d.open(manage.GatewayOptions{})
	want := d.twoSnapshots(v)
	must(t, v.Close()) // so that only an agent can send
	agentFor(t, "s3://volumes?endpoint="+s3.Endpoint)

	wantBytes(t, "the image", d.download("b", apiclient.DownloadOptions{}), want)
	const off, n = 3<<20 - 7, 2<<20 + 100 // data of both snapshots, and the hole between
	wantBytes(t, "a range", d.download("b", apiclient.DownloadOptions{Offset: off, Length: n}), want[off:][:n])

	again := futureDisk(t)
	get(again.upload(d.download("a", apiclient.DownloadOptions{Checked: true}), creating(0)))(t)
	get(again.upload(d.download("b", apiclient.DownloadOptions{Since: "a", Checked: true}), apiclient.UploadOptions{}))(t)
	again.wantContents(want)
}
