package store

// CopyVolume returns the volume that lists a copy, for the copy's description, and the number of
// copies that must have each write. A volume that was deleted before its clones has only its names,
// origin and owners, and the state VolumeDeleting. The result is false for a copy that no volume
// lists, and for the destination of a move in progress.
func (v *View) CopyVolume(volumeID, copyID string) (vol Volume, minCopies int, ok bool) {
	v.core.RLock()
	defer v.core.RUnlock()
	set := v.t.copies.FirstSet(volumeID)
	if !v.t.copies.IsListed(&StoredCopy{VolumeID: volumeID, CopyID: copyID}) {
		return vol, 0, false
	}
	if retired := v.t.Retired[volumeID]; retired != nil {
		vol = Volume{VolumeID: volumeID, Name: retired.Name, State: VolumeDeleting, WantedCopies: set.Wanted(), ClonedFrom: v.t.clonedFrom(volumeID, retired.Origin)}
		vol.Log.Owner, vol.Log.Groups = set.Owner, set.Groups
		return vol, set.MinCopies, true
	}
	vol, ok = v.t.volumeWithoutCopies(volumeID)
	return vol, set.MinCopies, ok && vol.Stores[0].URL == ClusterStore
}
