package filesui

import (
	"maps"
	"slices"

	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
	"redhen/raftnode/fsm/catalog"
)

// conflicts holds the files of a folder that were changed in two places at once. Each original name
// maps to at least two files. A user resolves a conflict by deleting or renaming all but one of them.
type conflicts map[string][]space.Info

// findConflicts returns the conflicts among all entries of a folder. It leaves out photos and videos,
// because two of those with the same name are usually not versions of each other.
func findConflicts(entries []*space.Info) conflicts {
	found := conflicts{}
	for _, entry := range entries {
		if name := catalog.NameBeforeConflict(entry.Name); name != entry.Name && canConflict(*entry) {
			found[name] = append(found[name], *entry)
		}
	}
	for _, entry := range entries {
		if copies, ok := found[entry.Name]; ok && canConflict(*entry) {
			found[entry.Name] = slices.Insert(copies, 0, *entry)
		}
	}
	for name, files := range found {
		if len(files) < 2 {
			delete(found, name)
		}
	}
	return found
}

func canConflict(entry space.Info) bool { return !entry.IsDir && !photometa.IsPhotoOrVideo(entry.Name) }

// includes reports whether an entry of the folder is part of a conflict.
func (c conflicts) includes(entry space.Info) bool {
	return len(c[catalog.NameBeforeConflict(entry.Name)]) > 0 && canConflict(entry)
}

// listOtherVersions returns rows for the files that are in conflict with file. It returns none if the
// folder cannot be read, because the page of the file is still useful.
func (p pathRequest) listOtherVersions(file space.Info) (rows []entryRow) {
	if !canConflict(file) {
		return nil
	}
	folder := p
	folder.path, _ = space.Split(file.Path)
	listed, _ := p.listingCache.get(folder, sortByName)
	for _, other := range listed.conflicts[catalog.NameBeforeConflict(file.Name)] {
		if other.Name != file.Name {
			rows = append(rows, p.newEntryRow(other, false))
		}
	}
	return rows
}

// describeConflicts returns the note above a folder that has conflicts, or "".
func (p pathRequest) describeConflicts(found conflicts) string {
	if len(found) == 0 {
		return ""
	}
	names := summarizeNames(p, slices.Sorted(maps.Keys(found)), func(name string) string { return name })
	return p.Translate("conflict.folder", "n", len(found), "names", names)
}
