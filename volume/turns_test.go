package volume

import (
	"os"
	"runtime"
	"sync/atomic"
	"testing"
)

// With one processor, a goroutine whose descriptor is ready runs before the second pass has ended.
// The test is not parallel, because it sets GOMAXPROCS.
func TestPassLetsReadersRun(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer w.Close()
	var got atomic.Int64
	go func() {
		for b := make([]byte, 1); ; got.Add(1) {
			if _, err := r.Read(b); err != nil {
				return
			}
		}
	}()
	var turns turns
	defer turns.close()
	const rounds = 200
	late := 0
	for i := range int64(rounds) {
		if _, err := w.Write([]byte{1}); err != nil {
			t.Fatal(err)
		}
		turns.pass()
		if turns.pass(); got.Load() <= i {
			late++
		}
		for got.Load() <= i { // or else one pause of the reader's thread would count in many rounds
			runtime.Gosched()
		}
	}
	if late > rounds/2 { // the reader's thread may lose its CPU now and then
		t.Errorf("the reader was late in %d of %d rounds", late, rounds)
	}
}
