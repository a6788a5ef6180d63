package releases

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/nbdload"
)

// unpackSparse unpacks an archive. What is zero takes no space.
func unpackSparse(t *testing.T, archive, dir string) {
	t.Helper()
	f, err := os.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	zip, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	for in := tar.NewReader(zip); ; {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		if err == nil {
			err = unpackFile(filepath.Join(dir, h.Name), h, in)
		}
		if err != nil {
			t.Fatalf("unpack %s: %v", archive, err)
		}
	}
}

func unpackFile(path string, h *tar.Header, in io.Reader) error {
	if h.Typeflag == tar.TypeDir {
		return os.MkdirAll(path, h.FileInfo().Mode())
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, h.FileInfo().Mode())
	if err != nil {
		return err
	}
	defer f.Close()
	if err := f.Truncate(h.Size); err != nil {
		return err
	}
	block, zeroes := make([]byte, 64<<10), make([]byte, 64<<10)
	for at := int64(0); at < h.Size; {
		n, err := io.ReadFull(in, block[:min(int64(len(block)), h.Size-at)])
		if err == nil && !bytes.Equal(block[:n], zeroes[:n]) {
			_, err = f.WriteAt(block[:n], at)
		}
		if err != nil {
			return err
		}
		at += int64(n)
	}
	return f.Close()
}

// content describes a record's payload as the data's files of expected records do.
func content(payload []byte) string {
	sum := sha256.Sum256(payload)
	return fmt.Sprintf("%d %x", len(payload), sum[:8])
}

func (r *released) records(log string) []string {
	r.t.Helper()
	return records([]byte(r.run("log", "read", log, "--framed", "--takeover")))
}

// records returns the LSN and the content of each record that `log read --framed` has printed.
func records(in []byte) (all []string) {
	for len(in) > 0 {
		lsn, n := binary.BigEndian.Uint64(in), binary.BigEndian.Uint32(in[8:])
		all = append(all, fmt.Sprintf("%d %s", lsn, content(in[12:12+n])))
		in = in[12+n:]
	}
	return all
}

// checkRecords compares a log with what it had before the crash. The writer of the log "wrapped" trimmed its oldest records.
func (r *released) checkRecords(log string) {
	r.t.Helper()
	b, err := os.ReadFile(filepath.Join(r.dir, "expect", log))
	r.ok(err)
	want, got := strings.Split(strings.TrimSuffix(string(b), "\n"), "\n"), r.records(log)
	if len(b) == 0 {
		want = nil
	}
	if log == "wrapped" && len(got) > 0 {
		want = want[max(0, len(want)-len(got)):]
	}
	if err := compareRecords(got, want); err != nil {
		r.t.Errorf("log %s: %v", log, err)
	}
}

// compareRecords compares a log's records with those that were sent to it. If one with the LSN "-", which was not acknowledged, is
// missing, so must be those behind it up to the next one that was.
func compareRecords(got, sent []string) error {
	missing, n := false, len(got)
	for _, want := range sent {
		content, unknown := strings.CutPrefix(want, "-")
		missing = missing && unknown
		switch {
		case len(got) > 0 && !missing && (got[0] == want || unknown && strings.HasSuffix(got[0], content)):
			got = got[1:]
		case unknown:
			missing = true
		case len(got) == 0:
			return fmt.Errorf("%d records; the next one is missing: %s", n, want)
		default:
			return fmt.Errorf("record %d is %s, want %s", n-len(got), got[0], want)
		}
	}
	if len(got) > 0 {
		return fmt.Errorf("%d of %d records were never sent, or come too late: %s", len(got), n, got[0])
	}
	return nil
}

// goOn compares a log's replicas and writes more, if the log has room.
func (r *released) goOn(log string) {
	r.t.Helper()
	e2e.Must(r.t, "log", "recover", log, "--api", r.API)
	if report, status := e2e.Verify(r.t, r.API, log); status != 0 || !report.Agree {
		r.t.Errorf("log %s: exit status %d, %+v", log, status, report)
	}
	if log == "full" {
		return
	}
	want := r.records(log)
	var in []byte
	var payloads [][]byte
	for i, n := range []int{0, 1, 4096, 4097, 30_000} {
		payloads = append(payloads, e2e.RandomBytes(uint64(i), n))
		in = append(binary.BigEndian.AppendUint32(in, uint32(n)), payloads[i]...)
	}
	lsns, errs, status := e2e.Run(r.t, bytes.NewReader(in), "log", "append", log, "-", "--framed", "--trim", "--api", r.API)
	if status != 0 || len(lsns) != 8*len(payloads) {
		r.t.Fatalf("append to log %s: exit status %d, %d bytes of LSNs: %s", log, status, len(lsns), errs)
	}
	for i, p := range payloads {
		want = append(want, fmt.Sprintf("%d %s", binary.BigEndian.Uint64([]byte(lsns[8*i:])), content(p)))
	}
	if got := r.records(log); !strings.HasSuffix(strings.Join(want, "\n"), strings.Join(got, "\n")) || len(got) < len(payloads) {
		r.t.Errorf("log %s has\n%s\nwant\n%s", log, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// checkVolumes serves each volume from its store's new place, and compares the disk.
func (r *released) checkVolumes() {
	r.t.Helper()
	want, got := expected[openapi.VolumeList](r, "volumes.json").Items, asked[openapi.VolumeList](r, "volume", "ls").Items
	if len(got) != len(want) {
		r.t.Errorf("%d volumes, want %d", len(got), len(want))
	}
	for _, v := range want {
		if !apicall.InCluster(&v) {
			e2e.Must(r.t, "volume", "set", v.Name, "--store", filepath.Join(r.dir, "store"), "--api", r.API)
		}
		if now := r.Volume(v.Name); now.VolumeID != v.VolumeID || now.SizeBytes != v.SizeBytes {
			r.t.Errorf("volume %+v, want %+v", now, v)
		}
		r.compareDisk(v.Name, r.disk(v))
	}
	snapshots, err := filepath.Glob(filepath.Join(r.dir, "expect", "*@*.disk"))
	r.ok(err)
	for _, file := range snapshots {
		name, image := strings.TrimSuffix(filepath.Base(file), ".disk"), filepath.Join(r.t.TempDir(), "image")
		r.run("volume", "export", name, "--format", "raw", "--out", image)
		content, err := os.ReadFile(image)
		r.ok(err)
		r.compareDisk(name, content)
	}
}

// compareDisk compares a volume or a snapshot with what it had before the crash.
func (r *released) compareDisk(name string, content []byte) {
	r.t.Helper()
	hash, err := os.ReadFile(filepath.Join(r.dir, "expect", name+".disk"))
	r.ok(err)
	if got := fmt.Sprintf("%x\n", sha256.Sum256(content)); got != string(hash) {
		r.t.Errorf("%s has the content %s, want %s", name, got, hash)
	}
}

// releasedBytes is how much of a volume is written and compared, from its start.
const releasedBytes = 64 << 20

// disk returns a volume's content, after the requests.
func (r *released) disk(v openapi.Volume, before ...*nbdload.Request) (all []byte) {
	r.t.Helper()
	gateway, client := r.gateway(v.Name)
	defer client.Close()
	const step = 1 << 20 / nbdload.Sector
	for at := uint64(0); at < uint64(min(v.SizeBytes, releasedBytes))/nbdload.Sector; at += step {
		before = append(before, &nbdload.Request{Command: nbdload.Read, Sectors: nbdload.Sectors{First: at, End: at + step}})
	}
	for _, request := range before {
		r.ok(client.Exchange(request))
		if !request.Answered || request.Code != 0 {
			r.t.Fatalf("volume %s: %+v\n%s", v.Name, request, gateway.Stderr())
		}
		all = append(all, request.Data...)
	}
	gateway.Send(r.t, syscall.SIGTERM)
	gateway.Exit(r.t)
	return all
}

// gateway serves a volume and connects to it.
func (r *released) gateway(volume string, flags ...string) (*e2e.Process, *nbdload.Client) {
	r.t.Helper()
	socket := filepath.Join(r.t.TempDir(), volume)
	gateway := e2e.StartProgram(r.t, nil, r.program, append([]string{"volume", "serve", volume, "--socket", socket, "--api", r.API}, flags...)...)
	gateway.Await(r.t, "is ready at")
	client, err := nbdload.Dial(socket)
	r.ok(err)
	return gateway, client
}

// writeVolume writes to the volume that has objects and newer records, and compares all of it after another start of its gateway.
func (r *released) writeVolume() {
	r.t.Helper()
	if len(expected[openapi.VolumeList](r, "volumes.json").Items) == 0 {
		return // the first release had none
	}
	v := r.Volume("disk")
	want := r.disk(v)
	some := nbdload.Sectors{First: 40<<20/nbdload.Sector + 1, End: 43 << 20 / nbdload.Sector}
	r.disk(v, &nbdload.Request{Command: nbdload.Write, ID: 7, Sectors: some})
	wrote := make([]uint32, some.End-some.First)
	for i := range wrote {
		wrote[i] = 7
	}
	copy(want[some.First*nbdload.Sector:], nbdload.AppendContent(nil, wrote, some.First))
	e2e.Compare(r.t, r.disk(v), want)
}

// goBack lets the release that has written everything read all logs and volumes.
func (r *released) goBack(release string, logs []string) {
	r.t.Helper()
	read := func(program string) (all []string) {
		r.program = program
		r.start(4)
		for _, log := range logs {
			all = append(all, log)
			all = append(all, r.records(log)...)
		}
		for _, v := range asked[openapi.VolumeList](r, "volume", "ls").Items {
			all = append(all, v.Name+" "+content(r.disk(v)))
		}
		r.ok(r.Stop())
		return all
	}
	r.flags = []string{"--allow-downgrade"}
	want := read(r.program)
	r.flags = nil
	if got := read(e2e.ReleasedProgram(r.t, release)); !slices.Equal(got, want) {
		r.t.Errorf("after the downgrade:\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
