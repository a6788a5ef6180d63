package vmtest

import (
	"os"
	"strconv"
	"testing"
)

// outside is where the number of acknowledged records is kept, beyond the machine.
const outside = "/job/acknowledged"

// cutPower ends the machine while a writer appends. What the writer has reported until
// then is outside.
func (c *cluster) cutPower(t *testing.T) {
	c.create(t, "power")
	a := c.append(t, "power", 'a', endless, "--trim", "--via", "verbs")
	for a.records() < 2*lap {
		a.more(t, 1)
		must(t, os.WriteFile(outside, strconv.AppendUint(nil, a.records(), 10), 0o600))
	}
	port, err := os.OpenFile("/dev/port", os.O_WRONLY, 0)
	must(t, err)
	_, err = port.WriteAt([]byte{1}, 0xf4)
	t.Fatalf("the power is still there: %v", err)
}

// powerCut finds all that was acknowledged before the power was cut.
func (c *cluster) powerCut(t *testing.T) {
	text, err := os.ReadFile(outside)
	must(t, err)
	acknowledged, err := strconv.ParseUint(string(text), 10, 64)
	must(t, err)
	c.graven(t, "log", "recover", "power", "--takeover")
	c.graven(t, "log", "verify", "power")
	all := spans(t, c.graven(t, "log", "read", "power"))
	t.Logf("%d records were acknowledged, there are %v", acknowledged, all)
	if len(all) != 1 || all[0].end < acknowledged {
		t.Error("acknowledged records are missing")
	}
}
