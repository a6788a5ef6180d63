package e2e

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/gravenio/graven/replog"
)

// Sizes of a record, a pool and a log that are enough for most tests.
const (
	TestBlock = 4096
	SmallPool = "128MiB"
	SmallLog  = "32MiB"
)

// ProgressLine is a line of `log append --progress json`.
type ProgressLine struct {
	Records   int64  `json:"committed_records"`
	Bytes     int64  `json:"committed_bytes"`
	CommitLSN uint64 `json:"commit_lsn"`
}

// AppendSummary is what `log append -o json` prints.
type AppendSummary struct {
	Complete    bool    `json:"complete"`
	Records     int64   `json:"records"`
	Bytes       int64   `json:"bytes"`
	CommitLSN   uint64  `json:"commit_lsn"`
	P50Seconds  float64 `json:"p50_seconds"`
	P99Seconds  float64 `json:"p99_seconds"`
	P999Seconds float64 `json:"p999_seconds"`
	MaxSeconds  float64 `json:"max_seconds"`
}

// Committed is the last line of progress.
func Committed(t *testing.T, p *Process) ProgressLine {
	t.Helper()
	var last ProgressLine
	text := p.Stderr()
	text = text[:strings.LastIndex(text, "\n")+1]
	for line := range strings.Lines(text) {
		var l ProgressLine
		if strings.HasPrefix(line, "{") {
			if err := json.Unmarshal([]byte(line), &l); err != nil {
				t.Fatalf("progress line %q: %v", line, err)
			}
			if l.Records < last.Records || l.Bytes < last.Bytes || l.CommitLSN < last.CommitLSN {
				t.Fatalf("progress goes back from %+v to %+v", last, l)
			}
			last = l
		}
	}
	return last
}

// SummaryOf returns the result of an append that has ended.
func SummaryOf(t *testing.T, p *Process) AppendSummary {
	t.Helper()
	var s AppendSummary
	if err := json.Unmarshal([]byte(p.Stdout()), &s); err != nil {
		t.Fatalf("summary %q: %v", p.Stdout(), err)
	}
	return s
}

// Verify runs `graven log verify`, and returns its report and its exit status.
func Verify(t *testing.T, api, log string, args ...string) (replog.VerifyReport, int) {
	t.Helper()
	out, errs, status := Run(t, nil, append([]string{"log", "verify", log, "--api", api, "-o", "json"}, args...)...)
	var rep replog.VerifyReport
	if err := json.Unmarshal([]byte(out), &rep); err != nil {
		t.Fatalf("verify: %v\n%s%s", err, out, errs)
	}
	return rep, status
}
