package space

import (
	"context"

	"redhen/provision/ident"
	"redhen/raftnode/storage/manifest"
)

// Identity is equal for all views of one space, whoever looks. It is a key for what is
// worked out from a space and kept.
type Identity struct {
	// Shard is zero for a store that is none of a circle's.
	Shard ident.ShardID
	store Store
}

// Identity returns which space this is a view of.
func (f *FS) Identity() Identity {
	if s, ok := f.cfg.Store.(interface{ Shard() ident.ShardID }); ok {
		return Identity{Shard: s.Shard()}
	}
	return Identity{store: f.cfg.Store}
}

// ReadOnly reports whether every write is refused.
func (f *FS) ReadOnly() bool { return f.cfg.ReadOnly }

// CanModify reports whether the account may change, move or remove a file of an author.
func (f *FS) CanModify(author ident.AccountID) bool {
	return !f.cfg.ReadOnly && (!f.cfg.OwnFilesOnly || author == f.cfg.Account)
}

// StatWithFingerprint returns what a file has in common with all that have the same bytes, and its
// description. No byte of it is read.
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
