package sim

import (
	"os"
	"slices"
	"testing"

	"github.com/gravenio/graven/test/mutate"
)

// one weakens a rule in one file of a gateway.
func one(rule, file, old, weak string) mutate.Mutation {
	return mutate.Mutation{Rule: rule, Patches: []mutate.Patch{{File: "volume/" + file, Old: old, New: weak}}}
}

// largeMutations lists the rules for full objects, which small worlds don't have.
func largeMutations() []mutate.Mutation {
	return []mutate.Mutation{one("a request stays within an object", "format/ref.go", "min(most, MaxBlocks-refs[0].Block())", "most")}
}

// mutations lists the other rules of a gateway.
func mutations() []mutate.Mutation {
	return []mutate.Mutation{
		one("reads see only what is committed", "internal/layout/layout.go", "l.queue[n].End <= lsn", "lsn >= 0"),
		one("what a killed client has left behind is settled", "settle.go", "{ return v.settleAll(background(ctx)) }", "{ return nil }"),
		one("parts of a block are locked", "order.go", "if first < l.end && l.first < end {", "if false {"),
		one("a part is written over what was appended before", "write.go", "	if err := v.settleAll(r); err != nil {\n		return nil, err", "	if err := error(nil); err != nil {\n		return nil, err"),
		one("a head names stored segments only", "internal/layout/head.go", "!s.stored || ", ""),
		one("the index keeps what is newer than a segment", "internal/layout/head.go", "return at.LSN < h.Upto",
			"return true"),
		one("the log is trimmed to the head's LSN", "head.go", "hw.log.Trim(h.Upto)", "hw.log.Trim(hw.log.Commit())"),
		one("what is being merged is still read", "internal/layout/layer.go", "case len(older) == 0:", "case true:"),
		one("no name is used twice", "upload.go", "Number: format.Number{Number: number, Term: u.term}}", "Number: format.Number{Number: number}}"),
		one("an open reads the records that the store lacks", "internal/layout/layout.go", "if c.At.LSN >= head.Upto {",
			"if false {"),
		one("an open reads the segments behind the checkpoint", "internal/layout/layer.go", ".load(segments[:n])",
			".load(nil)"),
		one("a merge keeps the reference of each block", "internal/layout/merge.go", "*slot = p.ref.Plus(at)",
			"*slot = p.ref"),
		one("a collection keeps the blocks to which the map leads", "internal/layout/living.go",
			"looks[0].check(read[i])", "_ = read[i]"),
		one("an object of pages never has the number of another", "internal/layout/merge.go",
			"LastObject: m.old.LastObject,", ""),
		one("objects are deleted when a head names the checkpoint that does not need them", "rewrite.go",
			"		m.Replace(g, 0)\n",
			"		_ = gc.reader.store.backend.Delete(ctx, g.Victims[0].String())\n		m.Replace(g, 0)\n"),
		one("a converted block gets the checksum of its new form", "rewrite.go",
			"if len(stored) != length {", "if false {"),
		one("a collection records that its object is compressed", "rewrite.go",
			"m.ReplaceCompressed(g, w.name.Number.Number, pages)",
			"m.ReplaceCompressed(g, w.name.Number.Number, 0*pages)"),
		one("a sweep keeps what is named", "sweep.go", "&& !keeps(n)", "&& (!keeps(n) || isOld(n, ok))"),
		one("a sweep leaves the next head's objects alone", "sweep.go", "(isOld(n, ok) || isOwn) && !keeps(n)", "isOld(n, ok) && !keeps(n) || isOwn || n.Term == sw.term"),
		one("a read finds a block that was moved meanwhile", "read.go", "if !errors.Is(err, errMoved) {", "if true {"),
		one("what was read ahead counts only while the map leads to it", "ahead.go", "has.ref.Plus(skip) == c.ref", "true"),
		one("a snapshot ends a segment", "internal/layout/segment.go", "l.unpacked[n].Snapshot != nil || ", ""),
		one("heads name changes of snapshots that no checkpoint has", "internal/layout/head.go",
			"h.Records = append(h.Records, *r)", "_ = r"),
		one("the checkpoint of a snapshot stays", "internal/layout/snapshots.go", "return s.Keeps(n) })",
			"return false })"),
		one("a map-only snapshot's map is stored", "merge.go", "m.Map(); some {", "m.Map(); some && false {"),
		one("a collection asks the map of the snapshot", "collect.go", "m.tree(ctx, groups[0].Tree)", "m.tree(ctx, len(m.Top.Snapshots))"),
		one("a snapshot stays while those behind a rollback to it do", "internal/layout/snapshots.go",
			"return i+1 < len(all) && all[i+1].At <= all[i].RolledBack", "return false"),
		one("a deleted snapshot stays while it is read", "internal/layout/snapshots.go", "l.reading[id]++", "_ = id"),
		{Rule: "what a clone needs stays where it is", Patches: []mutate.Patch{
			{File: "volume/internal/layout/collect.go", Old: "len(top.Snapshots[tree].Holders) > 0", New: "false"},
			{File: "volume/internal/layout/pinned.go", Old: "len(m.Top.Snapshots[i].Holders) > 0", New: "false"},
		}},
		one("a deleted snapshot stays while a clone needs it", "internal/layout/snapshots.go",
			"&& len(all[i].Holders) == 0 ", ""),
		one("objects are deleted when the checkpoint is on record", "delete.go", "reported || !d.awaitsReports", "reported || true"),
		one("a clone is made when its hold is on record", "clone.go", " && slices.Contains(s.Holders, v.opts.ID) })", " })"),
		one("a rollback leaves the number of a segment out", "internal/layout/rollback.go",
			"	m.Top.LastSegment = max(m.Top.LastSegment, m.revert.segment) + 1\n	m.Top.LastTerm = m.o.Term\n",
			""),
		one("no merged object has blocks from before and after a snapshot", "internal/layout/collect.go",
			"top.Objects[i:min(end, i+mostVictims)]",
			"top.Objects[i:min(entriesUpto(top, len(top.Snapshots)), i+mostVictims)]"),
		one("a piece gets its record when it is stored", "stagewrite.go", "	return err == nil\n", "	return true\n"),
		one("a stage stays until a head covers its records", "stages.go", "s.users > 0 || s.end > st.covered", "s.users > 0 || s.end > st.covered && st.open == s"),
		one("a sweep keeps the stages that records name", "stages.go", "slices.Contains(used, n) || ", "len(used) < 0 || "),
		one("a stage is linked only to a segment with all its pieces", "stages.go", " || staged != s.blocks", ""),
		one("the later extent of a segment counts", "internal/layout/overlay.go", "if s.Unordered {", "if false {"),
		one("an open loads the staged writes", "stageload.go", "c.Staged != nil && c.At.LSN >= from", "c.Staged != nil && c.At.LSN > from"),
		one("a clone counts on from the numbers that it shares", "internal/layout/clones.go",
			"LastSegment: newest.LastSegment, LastTerm: newest.LastTerm, ", ""),
	}
}

// keyMutations lists the rules of encrypted volumes.
func keyMutations() []mutate.Mutation {
	return []mutate.Mutation{
		one("each checkpoint has the keys", "internal/layout/merge.go", "cmp.Or(m.keys, m.old.Keys)", "m.keys"),
		one("a rewrap changes the keys", "internal/layout/merge.go", "cmp.Or(m.keys,", "cmp.Or(nil,"),
		one("a rewrap waits for its second copy", "keys.go", "copied > before", "copied+before > 0"),
		one("the checkpoint's keys count", "keys.go", "newKeyring(top.Keys,",
			"newKeyring(&format.Keys{WrappedKeys: e.Wrapped, Firsts: top.Keys.Firsts},"),
		one("a recovery keeps the newest keys", "keys.go", "recorded) < 0", "recorded) <= 0"),
		one("wrong keys stop the open", "keyring.go", "datakeys.Digest(keys) != k.Digest || ", ""),
		one("a plain disk is not taken for encrypted", "keys.go", "e.isOn() && top.Keys == nil", "false"),
		one("a clone's key begins with its own segments", "internal/layout/keys.go", "lastSegment+1", "lastSegment+2"),
		one("a reference selects its key", "keyring.go", "return k.ciphers[i]", "return k.own()"),
		one("stages have ciphertext", "stagewrite.go", "v.keys.sealTo(r.piece.data, p, off)", "copy(r.piece.data, p)"),
		one("a joined run is decrypted by its places", "runs.go", "case c.places == nil:", "case true:"),
	}
}

// TestKeyMutation is TestMutation for encrypted volumes.
func TestKeyMutation(t *testing.T) {
	mutate.Worlds{Test: "TestSim", Most: 500}.Notice(t, "../..", keyMutations())
}

// TestMutation removes the rules one at a time and expects the simulation to notice.
func TestMutation(t *testing.T) {
	// A run ends with the first world that notices, so the number costs time only where luck is bad.
	mutate.Worlds{Test: "TestSim", Most: 5000}.Notice(t, "../..", mutations())
}

// TestLargeMutation is TestMutation for segments of true size.
func TestLargeMutation(t *testing.T) {
	mutate.Worlds{Test: "TestSimLarge", Most: 50}.Notice(t, "../..", largeMutations())
}

// TestCopiesMutation is TestMutation for the rules of stores that are spread over agents.
func TestCopiesMutation(t *testing.T) {
	if os.Getenv("GRAVEN_FULL") == "" {
		t.Skip("plays hundreds of worlds; `make test-full` runs it")
	}
	mutate.Worlds{Test: "TestSimSpread", Most: 300}.Notice(t, "../..", copiesMutations())
}

// TestPartsMutation is TestMutation for the rules of volumes with several parts.
func TestPartsMutation(t *testing.T) {
	if os.Getenv("GRAVEN_FULL") == "" {
		t.Skip("plays hundreds of worlds; `make test-full` runs it")
	}
	mutate.Worlds{Test: "TestSimParts", Most: 300}.Notice(t, "../..", partsMutations())
}

func TestMutationsFit(t *testing.T) {
	t.Parallel()
	all := slices.Concat(mutations(), keyMutations(), largeMutations(), copiesMutations(), partsMutations())
	for _, m := range all {
		mutate.Fit(t, "../..", m)
	}
}
