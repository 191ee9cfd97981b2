package browse

import (
	"context"
	"errors"
	"io"
	"slices"

	"redhen/appliance/feature/backups/backup"
	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/lazystate"
	"redhen/images/layout"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// openTarget is a target that is being read.
type openTarget struct {
	reader    *format.Reader
	snapshots []format.Snapshot // the oldest first, without their secrets; never modified
	close     func() error
}

// snapshotsKey is the key of the cached snapshots of a target.
type snapshotsKey string

// open opens a target. The other targets supply what it has lost.
func (b *Browser) open(ctx context.Context, t backup.Target) (*openTarget, error) {
	source, keys, closeSource, err := b.backups.OpenSource(ctx, t.ID)
	if err != nil {
		return nil, err
	}
	snapshots, err := lazystate.Remember(&b.cache, snapshotsKey(historyOf(t)), func() ([]format.Snapshot, int, error) {
		list, err := format.ListForRestore(ctx, source, keys.Codes()...)
		if errors.Is(err, format.ErrNoBackup) && t.History.LastBackup.IsZero() {
			err = nil
		}
		for i := range list {
			list[i].Restore = nil
			list[i].Keys = nil
		}
		return list, 256 * len(list), err
	})
	if err != nil {
		return nil, errors.Join(b.backups.Explain(t, err), closeSource())
	}
	source, closeMirrors := b.backups.WithMirrors(ctx, t.ID, source)
	return &openTarget{format.NewRestoreReader(source, keys), snapshots, func() error {
		closeMirrors()
		return closeSource()
	}}, nil
}

// File is an open file of a backup.
type File struct {
	io.ReadSeekCloser
	Entry catalog.Entry

	target *openTarget
}

// Close closes the file and its target.
func (f *File) Close() error { return errors.Join(f.ReadSeekCloser.Close(), f.target.close()) }

// Open opens a file that a user owned in a backup. The error is [ErrNotInBackup] for any other item.
func (b *Browser) Open(ctx context.Context, user ident.AccountID, item backupapi.BackupItem) (*File, error) {
	t, err := b.backups.Find(TargetOf(item.Backup))
	if err != nil {
		return nil, ErrNotInBackup
	}
	b.noteUse()
	target, err := b.open(ctx, t)
	if err != nil {
		return nil, err
	}
	e, err := b.findFile(ctx, target, user, item)
	if err != nil {
		_ = target.close() // the target was only read
		return nil, err
	}
	return &File{manifest.Open(ctx, e.Content, target.reader.Chunk), e, target}, nil
}

func (b *Browser) findFile(ctx context.Context, t *openTarget, user ident.AccountID, item backupapi.BackupItem) (e catalog.Entry, _ error) {
	i := slices.IndexFunc(t.snapshots, func(s format.Snapshot) bool { return BackupID(TargetOf(item.Backup), s) == item.Backup })
	if i < 0 {
		return e, ErrNotInBackup
	}
	if t.snapshots[i].FormatLevel > layout.FormatLevel {
		return e, format.ErrTooNew
	}
	spaces, err := b.spacesOf(ctx, t.reader, t.snapshots[i], user)
	if err != nil {
		return e, err
	}
	sp, isOwned := findSpace(spaces, item.Space)
	if !isOwned {
		return e, ErrNotInBackup
	}
	state, err := b.cache.Open(ctx, t.reader, sp.state)
	if err != nil {
		return e, err
	}
	err = state.View(ctx, func(r kv.Reader) (err error) {
		e, err = catalog.View{Reader: r}.Stat(item.Path)
		if err != nil || e.IsDir || b.withholds(ctx, sp, e) {
			return ErrNotInBackup
		}
		return nil
	})
	return e, err
}
