package space

import (
	"context"

	"redhen/provision/ident"
	"redhen/raftnode/storage/manifest"
)

// Identity identifies a space. It is equal for all views of the space, whatever their account, and
// serves as a key for caching data derived from the space.
type Identity struct {
	// Shard is the ID of the space within its circle. It is zero for a store that does not belong
	// to a circle.
	Shard ident.ShardID
	store Store
}

// Identity returns the identity of the space that f is a view of.
func (f *FS) Identity() Identity {
	if s, ok := f.cfg.Store.(interface{ Shard() ident.ShardID }); ok {
		return Identity{Shard: s.Shard()}
	}
	return Identity{store: f.cfg.Store}
}

// ReadOnly reports whether the view rejects all writes.
func (f *FS) ReadOnly() bool { return f.cfg.ReadOnly }

// CanModify reports whether the account may modify, move or delete a file that was written by
// author.
func (f *FS) CanModify(author ident.AccountID) bool {
	return !f.cfg.ReadOnly && (!f.cfg.OwnFilesOnly || author == f.cfg.Account)
}

// StatWithFingerprint returns the content fingerprint of a file together with its Info. The
// fingerprint is equal for files with identical content. The content itself is not read.
func (f *FS) StatWithFingerprint(ctx context.Context, p string) (manifest.Fingerprint, Info, error) {
	p, err := Clean(p)
	if err != nil {
		return manifest.Fingerprint{}, Info{}, err
	}
	e, err := f.stat(ctx, p)
	if err != nil {
		return manifest.Fingerprint{}, Info{}, err
	}
	return e.Content.Fingerprint(), infoFromEntry(p, e), nil
}
