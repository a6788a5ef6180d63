package epochs

// GenerationShift is how many bits of an epoch lie below its cluster generation.
const GenerationShift = 40

// MayContinue reports whether a writer may continue a log whose last record announces a handover to another log.
//
// The control plane grants no log that was handed over, and refuses the handover once it has granted a later epoch.
// So the grant proves that the handover has failed, unless etcd was restored in between and has forgotten it.
func MayContinue(announced, granted uint64) bool {
	return announced>>GenerationShift == granted>>GenerationShift // rule: a restore leaves a handover in doubt
}
