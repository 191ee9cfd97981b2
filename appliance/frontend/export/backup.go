package export

import (
	"context"
	"io"
	"os"
	"slices"
	"sync"

	"redhen/appliance/feature/bucket"
	"redhen/appliance/feature/service"
	"redhen/appliance/files/space"
	"redhen/appliance/system/backup/format"
	"redhen/appliance/system/backup/rebuild"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// Backup reads the spaces of one snapshot of an encrypted backup, without a circle. It is safe for
// concurrent use, but keeps only one state on disk, so callers should read one space after another.
type Backup struct {
	// Accounts includes the removed ones, and Spaces the deleted ones.
	Accounts []circlestate.Account
	Spaces   []circlestate.Space

	reader   *format.Reader
	index    format.Index
	tempPath string

	mu     sync.Mutex
	state  *kv.Store // nil if none is open
	stream format.Stream
	err    error // why stream did not open
}

// OpenBackup opens a snapshot. Until Close, it keeps decrypted data in a file at tempPath.
func OpenBackup(ctx context.Context, source format.Source, s format.Snapshot, tempPath string) (_ *Backup, err error) {
	if s.FormatLevel > catalog.LatestFormatLevel {
		return nil, format.ErrTooNew
	}
	b := &Backup{reader: format.NewReader(source, s.Keys), tempPath: tempPath}
	if b.index, err = b.reader.Index(ctx, s); err != nil {
		return nil, err
	}
	err = b.view(ctx, b.index.Circle, func(r kv.Reader) {
		v := new(circlestate.StateMachine).View(r)
		b.Accounts, b.Spaces = v.Accounts(), v.Spaces()
	})
	if err != nil {
		b.Close()
		return nil, err
	}
	return b, nil
}

// Close removes the temporary file.
func (b *Backup) Close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closeState()
}

func (b *Backup) closeState() {
	if b.state != nil {
		b.state.Close() // nothing in it is needed any more
	}
	b.state = nil
	os.Remove(b.tempPath)
}

// view calls fn with a state, which it downloads unless the previous call had the same one.
func (b *Backup) view(ctx context.Context, stream format.Stream, fn func(kv.Reader)) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !slices.Equal(stream, b.stream) || b.state == nil && !format.IsLost(b.err) {
		b.closeState()
		b.stream = stream
		b.state, b.err = rebuild.OpenState(ctx, b.reader, stream, b.tempPath)
	}
	if b.err != nil {
		return b.err
	}
	return b.state.View(func(r kv.Reader) error { fn(r); return nil })
}

// Files returns a read-only view of a space. It supports Stat, List, Open and being copied from.
func (b *Backup) Files(sp circlestate.Space) *space.FS {
	return space.New(space.Config{Store: backupSpace{backup: b, id: sp.ID}, Account: sp.OwnerID, ReadOnly: true})
}

// ListObjects returns a page of the objects of a bucket.
func (b *Backup) ListObjects(ctx context.Context, in bucket.Bucket, q catalog.ObjectQuery) (catalog.ObjectPage, error) {
	return backupSpace{backup: b, id: in.ID}.ListObjects(ctx, q, raftnode.LocalRead)
}

// OpenObject opens an object of a bucket.
func (b *Backup) OpenObject(ctx context.Context, in bucket.Bucket, name string) (catalog.Object, io.ReadSeekCloser, error) {
	sp := backupSpace{backup: b, id: in.ID}
	o, err := sp.GetObject(ctx, name, raftnode.LocalRead)
	if err != nil {
		return o, nil, err
	}
	return o, sp.Open(ctx, o.Content), nil
}

// backupSpace is one space of a backup. The embedded interfaces are nil: they stand for the methods
// that reading files and objects does not need.
type backupSpace struct {
	space.Store
	service.ObjectSpace
	backup *Backup
	id     ident.ShardID
}

// readCatalog returns the result of a query of the space's catalog.
func readCatalog[T any](ctx context.Context, s backupSpace, query func(catalog.View) (T, error)) (result T, err error) {
	viewErr := s.backup.view(ctx, s.backup.index.Spaces[s.id], func(r kv.Reader) { result, err = query(catalog.View{Reader: r}) })
	if viewErr != nil {
		return result, viewErr
	}
	return result, err
}

func (s backupSpace) Stat(ctx context.Context, path string) (catalog.Entry, error) {
	return readCatalog(ctx, s, func(v catalog.View) (catalog.Entry, error) { return v.Stat(path) })
}

func (s backupSpace) List(ctx context.Context, path, from string, limit int) ([]catalog.Entry, error) {
	return readCatalog(ctx, s, func(v catalog.View) ([]catalog.Entry, error) {
		dir, err := v.Stat(path)
		if err != nil {
			return nil, err
		} else if !dir.IsDir {
			return nil, catalog.ErrNotDirectory
		}
		return v.List(dir.Node, from, limit), nil
	})
}

func (s backupSpace) FormatState(ctx context.Context) (catalog.FormatState, error) {
	return readCatalog(ctx, s, func(v catalog.View) (catalog.FormatState, error) { return v.FormatState(), nil })
}

func (s backupSpace) GetObject(ctx context.Context, name string, _ raftnode.Consistency) (catalog.Object, error) {
	return readCatalog(ctx, s, func(v catalog.View) (catalog.Object, error) {
		if o, ok := v.Object(name); ok {
			return o, nil
		}
		return catalog.Object{}, catalog.ErrNotFound
	})
}

func (s backupSpace) ListObjects(ctx context.Context, q catalog.ObjectQuery, _ raftnode.Consistency) (catalog.ObjectPage, error) {
	return readCatalog(ctx, s, func(v catalog.View) (catalog.ObjectPage, error) { return v.ListObjects(q), nil })
}

func (s backupSpace) Open(ctx context.Context, c manifest.Content) *manifest.Reader {
	return manifest.Open(ctx, c, s.backup.reader.Chunk)
}

func (backupSpace) Barrier(context.Context) error { return nil }
