package vmtest

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"
)

// BenchmarkLane has a log and tools/bench/verbs_baseline.c do the same in turns: write 4 KiB
// into persistent memory by RDMA, and wait for the answer before the next.
func BenchmarkLane(b *testing.B) {
	needMachine(b)
	c := newCluster(b, b.TempDir(), 1)
	var log, plain []time.Duration
	for b.Loop() {
		log = append(log, c.logLatency(b))
		plain = append(plain, baselineLatency(b))
	}
	l, p := median(log), median(plain)
	b.ReportMetric(0, "ns/op") // of a whole round
	b.ReportMetric(float64(l.Nanoseconds()), "ns/log")
	b.ReportMetric(float64(p.Nanoseconds()), "ns/C")
	b.ReportMetric(float64(l)/float64(p), "log/C")
}

// logLatency is the median time of an append to a log with one replica.
func (c *cluster) logLatency(b *testing.B) time.Duration {
	b.Helper()
	var result struct {
		Items []struct {
			Via string `json:"log_via"`
			Log struct {
				P50 float64 `json:"p50_seconds"`
			}
		}
	}
	out := c.graven(b, "bench", "log", "--via", "verbs", "--media", "pmem", "--replicas", "1", "--depth", "1",
		"--rounds", "1", "--duration", "200ms", "-o", "json")
	must(b, json.Unmarshal(out, &result))
	if len(result.Items) != 1 || result.Items[0].Via != "verbs" {
		b.Fatalf("no log was written by verbs:\n%s", out)
	}
	return time.Duration(result.Items[0].Log.P50 * 1e9)
}

// baselineLatency is the median time of the same in C.
func baselineLatency(b *testing.B) time.Duration {
	b.Helper()
	out := run(b, "verbs_baseline", "-a", os.Getenv("GRAVEN_TEST_CARD"), "-m", os.Getenv("GRAVEN_DAX"), "-n", "2000")
	var size, p50 int64
	if _, err := fmt.Sscanf(string(out), "lane %d p50 %d", &size, &p50); err != nil || size != 4096 {
		b.Fatalf("verbs_baseline said %q: %v", out, err)
	}
	return time.Duration(p50)
}

func median(all []time.Duration) time.Duration {
	slices.Sort(all)
	return all[len(all)/2]
}
