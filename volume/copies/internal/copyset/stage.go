package copyset

// MayStage reports whether writes may rest on the copies alone: all are complete, also after a restore of etcd, and
// they are on enough daemons.
func (s *Set) MayStage() bool {
	for _, m := range s.copies {
		if !m.Complete || !m.named {
			return false
		}
	}
	return s.Independent(s.IDs()) >= Wanted
}
