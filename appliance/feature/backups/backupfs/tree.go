package backupfs

import (
	"context"
	"iter"
	"slices"
	"strings"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

const listPageSize = 500

// OwnedSpace is a space whose files a user may read in a backup.
type OwnedSpace struct {
	ID    ident.ShardID
	Key   string // identifies the space in the API; empty for the user's own files
	Title string // usable as the name of a folder; empty for the user's own files

	record circlestate.Space // as in the backup; zero for the user's own files
}

// IsPersonal reports whether s has the user's own files.
func (s OwnedSpace) IsPersonal() bool { return s.Key == "" }

// MayWithhold reports whether s can have files that its owner must not see.
func (s OwnedSpace) MayWithhold() bool { return !s.IsPersonal() && s.record.Site == nil }

// OwnedSpaces returns what a user may read: their own files first, and then the albums, shared folders
// and sites that they owned at that time. Membership gives no access, because it may have ended since.
// The result is empty if the account did not exist. It needs [Backup.ReadAccounts].
func (b *Backup) OwnedSpaces(user ident.AccountID) []OwnedSpace {
	i := slices.IndexFunc(b.Accounts, func(a circlestate.Account) bool { return a.ID == user })
	if i < 0 {
		return nil
	}
	personal := b.Accounts[i].PersonalSpace
	owned := []OwnedSpace{{ID: personal}}
	for _, sp := range b.Spaces {
		if sp.OwnerID == user && sp.ID != personal && sp.Bucket == nil && sp.DeletedAt == 0 {
			owned = append(owned, OwnedSpace{sp.ID, sp.ID.String(), folderNameOf(sp), sp})
		}
	}
	return owned
}

// folderNameOf returns the title of a space as a single element of a path.
func folderNameOf(sp circlestate.Space) string {
	if strings.Trim(sp.Title, ".") == "" {
		return sp.Name
	}
	return strings.ReplaceAll(sp.Title, "/", "-")
}

// WithheldFunc reports whether the owner of a space in a backup must not get its entry e.
type WithheldFunc func(ctx context.Context, saved circlestate.Space, e catalog.Entry) bool

// Tree is a space of a backup without the entries that its owner must not see. Its paths are clean and
// begin with a slash.
type Tree struct {
	OwnedSpace
	Backup     *Backup
	IsWithheld WithheldFunc
}

// FindTree returns the tree of the owned space with a key, or [ErrNotInBackup].
func (b *Backup) FindTree(owned []OwnedSpace, key string, isWithheld WithheldFunc) (Tree, error) {
	i := slices.IndexFunc(owned, func(sp OwnedSpace) bool { return sp.Key == key })
	if i < 0 {
		return Tree{}, ErrNotInBackup
	}
	return Tree{owned[i], b, isWithheld}, nil
}

// Withholds reports whether the tree lacks the entry e of its state, which has the path at.
func (t Tree) Withholds(ctx context.Context, at string, e catalog.Entry) bool {
	if !t.MayWithhold() {
		return false
	}
	top, _, _ := strings.Cut(at[1:], "/")
	// No view of an album shows this folder, which also has the comments on withheld photos.
	if strings.EqualFold(top, space.ReactionsFolder) {
		return true
	}
	// An entry that has lost its place may be such a comment. A file that has lost its author has also lost
	// the link to its original, which may have been hidden or deleted since.
	isUnknown := top == catalog.LostAndFoundDirName || (!e.IsDir && e.Author == "")
	if isUnknown && t.Backup.DamageOf(t.ID) != nil {
		return true
	}
	return t.IsWithheld(ctx, t.record, e)
}

// Stat returns the entry at a path with its content, or [ErrNotInBackup].
func (t Tree) Stat(ctx context.Context, at string) (catalog.Entry, error) {
	e, err := readCatalog(ctx, t.Backup.Store(t.ID), func(v catalog.View) (catalog.Entry, error) {
		e, err := v.Stat(at)
		if err != nil {
			return e, ErrNotInBackup
		}
		return e, nil
	})
	if err == nil && t.Withholds(ctx, at, e) {
		return catalog.Entry{}, ErrNotInBackup
	}
	return e, err
}

// List yields the entries of a directory that match, without their contents. match may be nil. An error
// ends the sequence. List holds only one page of the directory in memory.
func (t Tree) List(ctx context.Context, dir string, match func(catalog.Entry) bool) iter.Seq2[catalog.Entry, error] {
	return func(yield func(catalog.Entry, error) bool) {
		for after := ""; ; {
			page, err := t.Backup.Store(t.ID).List(ctx, dir, after, listPageSize)
			if err != nil {
				yield(catalog.Entry{}, space.MapStoreError(err))
				return
			}
			for _, e := range page {
				isMatch := match == nil || match(e)
				if isMatch && !t.Withholds(ctx, space.Join(dir, e.Name), e) && !yield(e, nil) {
					return
				}
			}
			if len(page) < listPageSize {
				return
			}
			after = page[len(page)-1].Name
		}
	}
}

// WithContent adds the content to a file that [Tree.List] has returned. The error is [ErrNotInBackup] if
// a repair has removed the file since.
func (t Tree) WithContent(ctx context.Context, file catalog.Entry) (catalog.Entry, error) {
	return readCatalog(ctx, t.Backup.Store(t.ID), func(v catalog.View) (catalog.Entry, error) {
		e, exists := v.EntryByNodeID(file.Node)
		if !exists {
			return e, ErrNotInBackup
		}
		return e, nil
	})
}
