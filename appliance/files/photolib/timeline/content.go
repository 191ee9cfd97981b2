package timeline

// PathsWithContent returns the paths of all files of the items, in all sections, whose
// [Photo.ContentHash] is in hashes.
func (o *Timeline) PathsWithContent(hashes map[uint64]bool) (paths []string) {
	for _, section := range o.index.sections {
		for i := range section.Len() {
			if hash := section.itemAt(i).contentHash; hash != 0 && hashes[hash] {
				paths = append(paths, o.ItemPaths(section.At(i).Path)...)
			}
		}
	}
	return paths
}
