package limits

import (
	"testing"

	"github.com/gravenio/graven/openapi"
)

func TestTypedLimits(t *testing.T) {
	t.Parallel()
	type values = openapi.VolumeLimits
	before := values{IOPS: 7, BurstSeconds: 1}
	for _, c := range []struct {
		name  string
		texts []string
		want  values
	}{
		{"iops", []string{"2500", " 2,500 ", "2.5k", "2500 IOPS", "02500"}, values{IOPS: 2500, BurstSeconds: 1}},
		{"iops", []string{"none", "Off", "unlimited"}, values{}},
		{"bandwidth", []string{"1M", "1 MiB/s", "1048576B"}, values{IOPS: 7, BytesPerSecond: 1 << 20, BurstSeconds: 1}},
		{"burst", []string{"90s", "1m30s"}, values{IOPS: 7, BurstSeconds: 90}},
		{"burst", []string{"none"}, values{IOPS: 7}},
	} {
		for _, text := range c.texts {
			var change Change
			err := Parse(&change, c.name, text)
			if got, _ := Apply(change, before); err != nil || got != c.want {
				t.Errorf("%s %q: %+v, %v", c.name, text, got, err)
			}
		}
	}
	for name, texts := range map[string][]string{
		"iops":      {"1.5", "2,5", "1e3", "NaN", "100000001", "10MiB"},
		"bandwidth": {"100", "104857600", "0M", "-1M", "1KiB", "2TiB", "100Mbit"},
		"burst":     {"10", "0s", "-1s", "1ms", "2h"},
		"copies":    {"3"},
	} {
		for _, text := range append(texts, "", "0", "-1") {
			if Parse(&Change{}, name, text) == nil {
				t.Errorf("%s %q is accepted", name, text)
			}
		}
	}
}
