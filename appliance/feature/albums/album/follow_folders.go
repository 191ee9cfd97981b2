package album

import (
	"context"

	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// originalsFolder is a folder of the user's own space as one pass has read it.
type originalsFolder struct {
	info space.Info // zero if the folder is missing
	// hasUndoneChanges means that an equal digest does not prove that a copy is up to date.
	hasUndoneChanges bool
	// changesSince holds the changes since each earlier digest that a copy remembers.
	changesSince map[catalog.Digest]folderChanges
}

// folderChanges lists the names that have changed in a folder, if they are known.
type folderChanges struct {
	names   map[string]bool
	isKnown bool
}

// folder reads a folder once in each pass.
func (p *followPass) folder(ctx context.Context, path string) *originalsFolder {
	f := p.folders[path]
	if f == nil {
		info, _ := p.own.Stat(ctx, path)
		f = &originalsFolder{info, p.own.HasUndoneChanges(info), map[catalog.Digest]folderChanges{}}
		p.folders[path] = f
	}
	return f
}

// folderDigest returns the digest of a folder of the user's own space, or zero if it has none.
func (p *followPass) folderDigest(ctx context.Context, path string) catalog.Digest {
	return p.folder(ctx, path).info.DirDigest
}

// isUnchangedSince reports whether an entry of a folder is known not to have changed since the folder
// had a digest. An upload into a folder therefore costs no lookup of the originals beside it.
func (p *followPass) isUnchangedSince(ctx context.Context, f *originalsFolder, name string, since catalog.Digest) bool {
	if !f.info.IsDir {
		return false
	}
	changes, ok := f.changesSince[since]
	if !ok {
		read, isKnown := p.own.ReadChanges(ctx, f.info, p.own.CursorAt(space.Info{DirDigest: since}))
		changes = folderChanges{read.Names, isKnown}
		f.changesSince[since] = changes
	}
	return changes.isKnown && !changes.names[name]
}
