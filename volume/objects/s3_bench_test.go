package objects

import (
	"context"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/test/miniotest"
)

// BenchmarkS3 measures requests to a MinIO server on this host, and the CPU time that they cost the client.
func BenchmarkS3(b *testing.B) {
	server := miniotest.Start(b)
	server.MakeBucket(b, "disks")
	s := newStore(b, Location{Bucket: "disks", Endpoint: server.Endpoint}, env(server.Env()...))
	ctx := context.Background()
	object, block := make([]byte, 8<<20), make([]byte, 4096)
	put := func() error { return s.Put(ctx, "v1/s/1", object) }
	if err := put(); err != nil {
		b.Fatal(err)
	}
	for _, c := range []struct {
		name  string
		signs bool
		size  int
		do    func() error
	}{
		{"Put", false, len(object), put},
		{"PutSigned", true, len(object), put},
		{"Get", false, len(object), func() error { return s.Get(ctx, "v1/s/1", 0, object) }},
		{"GetBlock", false, len(block), func() error { return s.Get(ctx, "v1/s/1", 5<<20, block) }},
	} {
		b.Run(c.name, func(b *testing.B) {
			s.signs.Store(c.signs)
			b.SetBytes(int64(c.size))
			before := cpuTime(b)
			for b.Loop() {
				if err := c.do(); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(cpuTime(b)-before)/float64(b.N)/1000, "cpu-µs/op")
		})
	}
}

// cpuTime returns the nanoseconds of CPU time that this process has used.
func cpuTime(b *testing.B) int64 {
	b.Helper()
	var u unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return u.Utime.Nano() + u.Stime.Nano()
}
