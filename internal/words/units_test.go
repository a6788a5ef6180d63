package words

import "testing"

func TestInUnits(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"1073741824 bytes; its log: 268435456 bytes on d1": "1 GiB; its log: 256 MiB on d1",
		"from 1048576 to 2097152 bytes":                    "from 1 MiB to 2 MiB",
		"from 1099511631872 to 1099511635968 bytes":        "from 1099511631872 to 1099511635968 bytes",
		"blocks of 512 bytes, v4096 bytes":                 "blocks of 512 bytes, v4096 bytes",
	} {
		if got := InUnits(text); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}
