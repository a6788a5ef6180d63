// Package world is what the tests of the harnesses weaken.
package world

// Play returns the promise that a world breaks, or "".
func Play(seed uint64) string {
	if seed == 7 {
		return "a fault of the true code"
	}
	return "" // the rule
}
