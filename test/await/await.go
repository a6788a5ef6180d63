package await

import (
	"fmt"
	"time"
)

// Patience is how long a test waits for what must happen. No test asserts how long that takes.
const Patience = 2 * time.Minute

// T is what a wait needs of a test.
type T interface {
	Helper()
	Fatalf(format string, args ...any)
}

// What describes a condition. A function is called only after a failure, and can say what was last seen.
type What interface{ string | func() string }

// Until waits until holds returns true.
func Until[W What](t T, what W, holds func() bool) {
	t.Helper()
	Within(t, Patience, what, holds)
}

// NoError waits until try returns nil.
func NoError(t T, try func() error) {
	t.Helper()
	var err error
	Until(t, func() string { return err.Error() }, func() bool { err = try(); return err == nil })
}

// Within is Until for what may take longer than Patience.
func Within[W What](t T, limit time.Duration, what W, holds func() bool) {
	t.Helper()
	for begun := time.Now(); ; {
		look := time.Now()
		if holds() {
			return
		}
		if time.Since(begun) > limit {
			t.Fatalf("waited %v in vain: %s", limit, describe(what))
			return
		}
		<-time.After(2*time.Millisecond + min(10*time.Since(look), time.Since(begun)/20, time.Second))
	}
}

func describe(what any) string {
	if f, ok := what.(func() string); ok {
		return f()
	}
	return fmt.Sprint(what)
}
