package vmtest

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/await"
)

// holdings are what the card holds for all processes (queue pairs, registrations and so
// on), and the memory that is pinned for each agent.
func (c *cluster) holdings(t *testing.T) string {
	t.Helper()
	text := string(run(t, "rdma", "resource", "show"))
	for _, a := range c.Agents() {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", a.PID()))
		must(t, err)
		text += a.ID + " " + pinned.FindString(string(status)) + "\n"
	}
	return text
}

// atRest returns the holdings when no process has the card open: an agent opens it for a moment, to try it.
func (c *cluster) atRest(t *testing.T) (held string) {
	t.Helper()
	await.NoError(t, func() error {
		if held = c.holdings(t); !strings.Contains(held, " ctx 0 ") {
			return fmt.Errorf("without a writer there is held\n%s", held)
		}
		return nil
	})
	return held
}

// letsGo has a writer at work hold something, and nobody hold more than before when it
// has ended, whatever happened since.
func (c *cluster) letsGo(t *testing.T, before string) {
	c.create(t, "held")
	a := c.append(t, "held", 'a', endless, "--trim", "--via", "verbs")
	a.more(t, 1)
	if c.holdings(t) == before {
		t.Errorf("a writer at work holds nothing that can be seen:\n%s", before)
	}
	a.finish()
	a.close(t)
	await.NoError(t, func() error {
		if now := c.holdings(t); now != before {
			return fmt.Errorf("after all writers have ended there is held\n%swhere there was\n%s", now, before)
		}
		return nil
	})
}

var pinned = regexp.MustCompile(`VmPin:.*`)
