package objects

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
)

func TestParseLocation(t *testing.T) {
	t.Parallel()
	here, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		"/srv/disks//":             "file:///srv/disks",
		"  /srv/my disks ":         "file:///srv/my%20disks",
		"disks/":                   "file://" + here + "/disks",
		"FILE:///srv/100%25/?":     "file:///srv/100%25/%3F",
		"s3://disks":               "s3://disks",
		" S3://disks/ ":            "s3://disks",
		"s3://disks//a/b c#/?":     "s3://disks/a/b%20c%23",
		"s3://disks/100%25":        "s3://disks/100%25",
		"s3://disks?region=eu-1":   "s3://disks?region=eu-1",
		"s3://disks?endpoint=host": "s3://disks?endpoint=https://host",
		"s3://disks/a?region=x&endpoint=HTTP://Host:9000/":      "s3://disks/a?endpoint=http://host:9000&region=x",
		"s3://disks?endpoint=localhost:9000":                    "s3://disks?endpoint=http://localhost:9000",
		"s3://disks?endpoint=127.0.0.2:9000":                    "s3://disks?endpoint=http://127.0.0.2:9000",
		"s3://disks?endpoint=[::1]:9000":                        "s3://disks?endpoint=http://[::1]:9000",
		"s3://disks?endpoint=https%3A%2F%2F10.0.0.1&region=a-1": "s3://disks?endpoint=https://10.0.0.1&region=a-1",
	} {
		l, err := ParseLocation(text)
		if err != nil || l.String() != want {
			t.Errorf("%q is read as %s, %v; want %s", text, l, err, want)
			continue
		}
		if again, err := ParseLocation(want); err != nil || again != l {
			t.Errorf("%q is read as %#v, %v; want %#v", want, again, err, l)
		}
	}
}

func TestLocationsAreRefused(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		" ":                                      "give a folder or s3://",
		"a\x00b":                                 "zero byte",
		"file://host/srv":                        "file:///PATH",
		"https://minio:9000/disks":               "begins with https://",
		"s3:/disks":                              "two slashes",
		"s3://":                                  "names no bucket",
		"s3:///a":                                "names no bucket",
		"s3://di$ks":                             `"di$ks" can't be an S3 bucket: bucket name contains invalid`,
		"s3://minio:9000/disks":                  "no host before its bucket",
		"s3://AKIA:hush@disks":                   "$AWS_SECRET_ACCESS_KEY",
		"s3://AKIA:hu/sh@disks":                  "$AWS_SECRET_ACCESS_KEY",
		"s3://disks?secret_key=hush":             `unknown parameter "secret_key"`,
		"s3://disks?endpoint=https://u:hush@h":   "$AWS_SECRET_ACCESS_KEY",
		"s3://disks?endpoint=u:hu/sh@h":          "$AWS_SECRET_ACCESS_KEY",
		"s3://disks/../a":                        `a part ".."`,
		"s3://disks/%zz":                         "write %25",
		"s3://disks/a%0Ab":                       "control character",
		"s3://disks/" + strings.Repeat("a", 999): "use at most 768",
		"s3://disks?region=a&region=b":           `"region" twice`,
		"s3://disks?region=a b":                  "can't be an S3 region",
		"s3://disks?region=%zz":                  "after its question mark",
		"s3://disks?endpoint=":                   "not the address of a server",
		"s3://disks?endpoint=ftp://host":         "begins with ftp://",
		"s3://disks?endpoint=host/disks":         "not the address of a server",
		"s3://disks?endpoint=host:99999":         "not the address of a server",
		"s3://disks?endpoint=a$b":                "not the address of a server",
	} {
		l, err := ParseLocation(text)
		if err == nil || !strings.Contains(err.Error(), want) || strings.ContainsAny(err.Error(), "\n") {
			t.Errorf("%q is read as %s, %v; want an error with %q", text, l, err, want)
		} else if strings.Contains(err.Error(), "hu") && strings.Contains(err.Error(), "sh") && strings.Contains(text, "hu") {
			t.Errorf("%q: the error repeats the key: %v", text, err)
		}
	}
}

func TestCompleteLocation(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		text, want string
		env        []string
	}{
		{"s3://disks", "s3://disks?endpoint=https://s3.amazonaws.com&region=us-east-1", nil},
		{
			"s3://disks", "s3://disks?endpoint=http://localhost:1&region=a",
			[]string{"AWS_ENDPOINT_URL=https://b", "AWS_ENDPOINT_URL_S3=http://localhost:1/", "AWS_DEFAULT_REGION=b", "AWS_REGION=a"},
		},
		{"s3://disks", "s3://disks?endpoint=https://b&region=b", []string{"AWS_ENDPOINT_URL=https://b", "AWS_DEFAULT_REGION=b"}},
		{"s3://disks?endpoint=c&region=c", "s3://disks?endpoint=https://c&region=c", []string{"AWS_ENDPOINT_URL=https://b", "AWS_REGION=b"}},
		{"/srv", "file:///srv", []string{"AWS_REGION=b"}},
	} {
		l, err := ParseLocation(c.text)
		if err != nil {
			t.Fatal(err)
		}
		if l, err = l.Complete(env(c.env...)); err != nil || l.String() != c.want {
			t.Errorf("%s with %q is %s, %v; want %s", c.text, c.env, l, err, c.want)
		}
	}
	if _, err := (Location{Bucket: "disks"}).Complete(env("AWS_ENDPOINT_URL=ftp://x")); err == nil || !strings.Contains(err.Error(), "$AWS_ENDPOINT_URL:") {
		t.Errorf("a wrong endpoint in the environment: %v", err)
	}
}

// What is read once is read again from its canonical form.
func FuzzParseLocation(f *testing.F) {
	for _, s := range []string{"/srv/a b", "file:///srv/%41", "s3://disks/a%2Fb/?endpoint=[::1]:9000&region=x", "s3://a:b@disks", "S3://disks/ü#?endpoint=localhost"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		l, err := ParseLocation(s)
		if err != nil {
			return
		}
		if again, err := ParseLocation(l.String()); err != nil || again != l || again.String() != l.String() {
			t.Errorf("%q is read as %#v, and its form %s as %#v, %v", s, l, l, again, err)
		}
		if l.Bucket == "" {
			return
		}
		if _, err := newS3(l, env()); err != nil {
			t.Errorf("no S3 client takes %s: %v", l, err)
		}
	})
}

func TestCreateAndOpenFolder(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	l := Location{Dir: t.TempDir()}
	id, err := Create(ctx, l)
	if err != nil {
		t.Fatal(err)
	}
	s, err := Open(ctx, l, id)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	if s, err := Open(ctx, Location{Dir: t.TempDir()}, id); !errors.Is(err, ErrNoStore) || s != nil {
		t.Errorf("an empty folder gives %v, %v", s, err)
	}
}

func TestDescribe(t *testing.T) {
	t.Parallel()
	if p, err := Describe(Location{Dir: t.TempDir()}); err != nil || p.Text == "" || p.Kind == KindS3 {
		t.Errorf("a folder: %+v, %v", p, err)
	}
	if _, err := Describe(Location{Dir: filepath.Join(t.TempDir(), "missing")}); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a missing folder: %v", err)
	}
	if p, err := Describe(Location{Bucket: "disks", Endpoint: "https://s3"}); err != nil || p != (Place{KindS3, "bucket disks at https://s3"}) {
		t.Errorf("S3: %+v, %v", p, err)
	}
	if p, err := Describe(Location{Dir: "/dev/shm"}); err == nil && p.Kind != KindVolatile {
		t.Errorf("/dev/shm: %+v", p)
	}
}

func TestFileSystemsAreKnown(t *testing.T) {
	t.Parallel()
	mounts := []*mountinfo.Info{{Major: 254, FSType: "ext4"}, {Minor: 45, FSType: "fuse.glusterfs"}}
	for device, want := range map[uint64]string{unix.Mkdev(254, 0): "ext4", unix.Mkdev(0, 45): "fuse.glusterfs", unix.Mkdev(0, 4): ""} {
		if got := mountType(mounts, device); got != want {
			t.Errorf("device %#x has %q, want %q", device, got, want)
		}
	}
	for _, c := range []struct {
		magic int64
		fuse  string
		kind  Kind
		text  string
	}{
		{0x6969, "", KindNetwork, "NFS"},
		{0xfe534d42, "", KindNetwork, "SMB"},
		{0x0bd00bd0, "", KindNetwork, "Lustre"},
		{0x65735546, "fuse.glusterfs", KindNetwork, "glusterfs"},
		{0x65735546, "fuseblk", KindLocal, "fuseblk"},
		{0x65735546, "fuse.rclone", KindLies, "rclone"},
		{0x65735546, "fuse.juicefs", KindUnproven, "juicefs"},
		{0xef53, "", KindLocal, "ext4"},
		{0x1021994, "", KindVolatile, "tmpfs"},
		{0x12345, "", KindLocal, "0x12345"},
	} {
		if p := describe(c.magic, c.fuse); p.Kind != c.kind || !strings.Contains(p.Text, c.text) {
			t.Errorf("%#x %s is %+v", c.magic, c.fuse, p)
		}
	}
}
