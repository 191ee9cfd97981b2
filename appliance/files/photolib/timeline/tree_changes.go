package timeline

import (
	"context"
	"strings"

	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// followChanges fills in f from old, an earlier state of the folder dir, and from the entries that have
// changed since. It returns the changed subfolders, which the caller must read. If it returns false, f is
// untouched and the folder must be listed.
func (f *folderNode) followChanges(ctx context.Context, fs *space.FS, owner ident.AccountID, dir space.Info, old *folderNode) ([]space.Info, bool) {
	if old == nil {
		return nil, false
	}
	changes, ok := fs.ReadChanges(ctx, dir, old.cursor)
	if !ok || hasNoMediaName(changes.Names) {
		return nil, false
	}
	var found folderEntries
	for _, info := range changes.Entries {
		found.add(info, owner)
	}
	f.files = old.files.replace(changes.Names, found.files)
	f.mayHaveOthersFiles = old.mayHaveOthersFiles || found.hasOthersFiles
	f.photoFolder.HasNoMediaFile = old.photoFolder.HasNoMediaFile
	for _, sub := range old.subfolders {
		if _, name := space.Split(sub.path); !changes.Names[name] {
			f.subfolders = append(f.subfolders, sub)
		}
	}
	return found.subdirs, true
}

func hasNoMediaName(names map[string]bool) bool {
	for name := range names {
		if strings.EqualFold(name, audience.NoMediaName) {
			return true
		}
	}
	return false
}
