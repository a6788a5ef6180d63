package bench

import (
	"math"
	"testing"
)

func TestParseFioDisk(t *testing.T) {
	t.Parallel()
	f, ops, err := parseFioDisk([]byte("note: both\n" + `{"jobs":[{"error":0,"read":{"total_ios":30,"iops":1},
		"write":{"total_ios":10,"iops":400.0,"clat_ns":{"max":9000,"percentile":{"50.000000":2000,"99.900000":8000}}}}]}`))
	if err != nil || ops != 40 || f.Rate != 400 || f.P50 != 2e-6 || f.P999 != 8e-6 || f.Max != 9e-6 {
		t.Errorf("%+v, %v requests, %v", f, ops, err)
	}
	for _, text := range []string{"", "fio: failed", "{", `{"jobs":[]}`, `{"jobs":[{"error":5,"read":{"total_ios":1,"iops":1}}]}`, `{"jobs":[{"read":{"total_ios":0}}]}`} {
		if f, _, err := parseFioDisk([]byte(text)); err == nil {
			t.Errorf("%q was taken for %+v", text, f)
		}
	}
}

func TestParseQEMUImg(t *testing.T) {
	t.Parallel()
	if s, err := parseQEMUImg([]byte("Sending 100 write requests, 4096 bytes each\nRun completed in 0.250 seconds.\n")); err != nil || s != 0.25 {
		t.Errorf("%v, %v", s, err)
	}
	for _, text := range []string{"", "Run completed in 0.000 seconds.", "Run completed in 1.2.3 seconds."} {
		if s, err := parseQEMUImg([]byte(text)); err == nil {
			t.Errorf("%q was taken for %v s", text, s)
		}
	}
}

// A ratio is the median of the rounds' ratios, not the ratio of the medians.
func TestVolumeRatios(t *testing.T) {
	t.Parallel()
	item := func(ratio VolumeRatio) *VolumeItem {
		return (&VolumeResult{}).item("file", "write", &volumeWork{depth: 1}, ratio)
	}
	for name, tt := range map[string]struct {
		ratio  VolumeRatio
		rounds []map[string]VolumeFigure
		want   float64
	}{
		"times": {ratioToLogAndNull, []map[string]VolumeFigure{
			{subjectVolume: {P50: 60}, subjectLog: {P50: 20}, subjectNull: {P50: 10}},
		}, 2},
		"means": {ratioToLogAndNull, []map[string]VolumeFigure{
			{subjectVolume: {Rate: 1. / 60}, subjectLog: {P50: 20}, subjectNull: {Rate: 1. / 10}},
		}, 2},
		"rates": {ratioToLog, []map[string]VolumeFigure{
			{subjectVolume: {Rate: 1}, subjectLog: {Rate: 10}},
			{subjectVolume: {Rate: 40}, subjectLog: {Rate: 100}},
			{subjectVolume: {Rate: 9}, subjectLog: {Rate: 10}},
		}, 0.4},
		"the slower": {ratioToSlower, []map[string]VolumeFigure{
			{subjectVolume: {Rate: 3}, subjectLog: {Rate: 10}, subjectPuts: {Rate: 6}},
		}, 0.5},
	} {
		i := item(tt.ratio)
		for _, r := range tt.rounds {
			for subject, f := range r {
				i.add(subject, &f)
			}
		}
		if i.compare(); math.Abs(i.Ratio.Value-tt.want) > 1e-9 {
			t.Errorf("%s: %v, want %v", name, i.Ratio.Value, tt.want)
		}
	}
}
