package sim

import "github.com/gravenio/graven/test/mutate"

// copiesMutations lists the rules by which a volume's copies on the disks of agents are kept.
func copiesMutations() []mutate.Mutation {
	one := func(rule, file, old, weak string) mutate.Mutation {
		return mutate.Mutation{Rule: rule, Patches: []mutate.Patch{{File: "volume/" + file, Old: old, New: weak}}}
	}
	return []mutate.Mutation{
		// of package copyset
		one("a PUT succeeds when each copy that lacks the object is incomplete", "copies/internal/copyset/put.go",
			"case m.Complete || m.claimed:", "case m.claimed:"),
		one("a copy that may be called complete late counts as one that is", "copies/internal/copyset/put.go",
			"case m.Complete || m.claimed:", "case m.Complete:"),
		one("a copy that was emptied is compared anew", "copies/internal/copyset/fill.go",
			"m.compared, m.lacks = false, map[format.Name]int{}", "_ = m"),
		// of package mirror
		one("only complete copies delete", "copies/mirror/writer.go",
			"if !w.registry.begun || slices.Contains(w.registry.set.Complete(), id) {", "if id == m.id {"),
		one("a copy that can't be asked may have an object", "copies/mirror/reader.go", "if away != nil {",
			"if away != nil && false {"),
		one("a copy is measured against what the volume needs", "copies/mirror/auditor.go",
			"a.addNeeded(wanted, has, needed)", "_ = has"),
		one("a stage is copied like any object", "copies/copy.go", `"cdmpst"`, `"cdmps"`),
		// of package volume
		one("an open verifies staged blocks", "stageload.go", "crc == l.crcs[at] {", "crc == l.crcs[at] || true {"),
		one("heads name the complete copies", "internal/move/move.go",
			"append([]format.ID{p.ID}, p.copies.ToName()...)", "[]format.ID{p.ID}"),
		one("what is damaged in one copy is read from another", "store.go", "range s.copies.Each(name) {", "range s.copies.Each(name)[:0] {"),
	}
}

// partsMutations lists the rules of package spread.
func partsMutations() []mutate.Mutation {
	one := func(rule, file, old, weak string) mutate.Mutation {
		return mutate.Mutation{
			Rule:    rule,
			Patches: []mutate.Patch{{File: "volume/copies/spread/" + file, Old: old, New: weak}},
		}
	}
	return []mutate.Mutation{
		one("only a successful PUT counts", "write.go", "b, recipe); err == nil {", "b, recipe); err == nil || len(failed) > 0 {"),
		one("heads name the copies of all parts", "heads.go", "range s.own.all() {\n\t\tids =", "range s.own.all()[:1] {\n\t\tids ="),
		one("the first complete copy confirms the list of parts", "directory.go", "c.Parts = d.known(); return nil", "return nil"),
		one("a part that can't be asked may have an object", "read.go", "unavailable = err", "final = objects.ErrNotExist"),
	}
}
