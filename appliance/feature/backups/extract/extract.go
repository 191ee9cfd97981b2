// Package extract reads the files of an encrypted backup without restoring its circle. A [Backup]
// presents them as a tree for "redhen backup extract", and a [Fetcher] copies a folder back into its
// owner's files.
package extract

import (
	"cmp"
	"context"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/lazystate"
	"redhen/appliance/feature/backups/rebuild"
	"redhen/appliance/files/space"
	"redhen/images/layout"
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

	// Snapshot is the requested one, or the nearest other one if its index is lost.
	Snapshot format.Snapshot

	reader   *format.Reader
	tempPath string

	mu           sync.Mutex
	lists        *rebuild.Lists
	state        *rebuild.State // nil if none is open
	shard        ident.ShardID  // of state
	circleDamage rebuild.CircleDamage
	damage       map[ident.ShardID]*rebuild.ListDamage // of the spaces that were read

	cache     *lazystate.Cache      // nil unless [Backup.ReadOnDemand] was called
	lookups   map[ident.ShardID]int // how often each space has been read through the cache
	bytesRead atomic.Int64
}

// Open opens a snapshot. Until Close, it keeps decrypted data in a file at tempPath.
func Open(ctx context.Context, source format.Source, s format.Snapshot, tempPath string) (*Backup, error) {
	if s.FormatLevel > layout.FormatLevel {
		return nil, format.ErrTooNew
	}
	lists, err := rebuild.OpenLists(ctx, source, s)
	if err != nil {
		return nil, err
	}
	b := &Backup{
		Snapshot: lists.Snapshot,
		reader:   lists.Reader,
		tempPath: tempPath,
		lists:    lists,
		damage:   map[ident.ShardID]*rebuild.ListDamage{},
	}
	b.circleDamage.NoteSkipped(s, b.Snapshot)
	if err := b.readAccounts(ctx); err != nil {
		return nil, err
	}
	if b.mayLackAccounts() {
		b.addOrphans()
	}
	return b, nil
}

// readAccounts reads the accounts and spaces from the circle state.
func (b *Backup) readAccounts(ctx context.Context) error {
	defer os.Remove(b.tempPath)
	state, otherDate, err := b.lists.OpenCircleState(ctx, b.tempPath)
	if err != nil {
		return err
	}
	defer state.Close()
	b.circleDamage.AccountsTime = otherDate
	b.circleDamage.AreAccountsDamaged = state.Damage != nil
	return state.View(func(r kv.Reader) error {
		v := new(circlestate.StateMachine).View(r)
		b.Accounts, b.Spaces = v.Accounts(), v.Spaces()
		return nil
	})
}

// mayLackAccounts reports whether the accounts and spaces are damaged or from another date.
func (b *Backup) mayLackAccounts() bool {
	return b.circleDamage.AreAccountsDamaged || !b.circleDamage.AccountsTime.IsZero()
}

// addOrphans gives an owner to each space that a damaged circle state has left without one, so that
// [Backup.Tree] has its files.
func (b *Backup) addOrphans() {
	for _, id := range slices.Sorted(maps.Keys(b.lists.Index.Spaces)) {
		i := slices.IndexFunc(b.Spaces, func(s circlestate.Space) bool { return s.ID == id })
		if i < 0 {
			i = len(b.Spaces)
			b.Spaces = append(b.Spaces, circlestate.Space{ID: id, Name: id.String(), IsSharedFolder: true})
		}
		sp := &b.Spaces[i]
		if owner := slices.IndexFunc(b.Accounts, func(a circlestate.Account) bool { return a.PersonalSpace == id }); owner >= 0 {
			sp.OwnerID = b.Accounts[owner].ID
		}
		if !slices.ContainsFunc(b.Accounts, func(a circlestate.Account) bool { return a.ID == sp.OwnerID }) {
			sp.OwnerID = ""
		}
	}
	if slices.ContainsFunc(b.Spaces, func(s circlestate.Space) bool { return s.OwnerID == "" }) {
		b.Accounts = append(b.Accounts, circlestate.Account{LoginName: catalog.LostAndFoundDirName})
	}
}

// Losses describes the damage to the lists that have been read so far. A lost chunk is instead an error
// of the file that is being read.
func (b *Backup) Losses() rebuild.Losses {
	losses := rebuild.Losses{CircleDamage: b.circleDamage}
	for _, sp := range b.Spaces {
		if damage := b.damageOf(sp.ID); damage != nil {
			losses.AddList(cmp.Or(sp.Title, sp.Name), damage)
		}
	}
	return losses
}

// damageOf returns the damage to a list that has been read, or nil.
func (b *Backup) damageOf(shard ident.ShardID) *rebuild.ListDamage {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.damage[shard]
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
func (b *Backup) view(ctx context.Context, shard ident.ShardID, fn func(kv.Reader)) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.state == nil || b.shard != shard {
		if isDone, err := b.viewOnDemand(ctx, shard, fn); isDone {
			return err
		}
		b.closeState()
		state, err := b.lists.OpenState(ctx, shard, b.tempPath)
		if err != nil {
			return err
		}
		b.state = state
		b.shard = shard
		b.damage[shard] = state.Damage
	}
	return b.state.View(func(r kv.Reader) error { fn(r); return nil })
}

// Files returns a read-only view of a space. It supports Stat, StatAnyCase, List, Open and being copied from.
func (b *Backup) Files(sp circlestate.Space) *space.FS {
	return space.New(space.Config{Store: backupSpace{backup: b, id: sp.ID}, Account: sp.OwnerID, ReadOnly: true})
}

// backupSpace is one space of a backup. The embedded interface is nil: it stands for the methods
// that reading files and objects does not need.
type backupSpace struct {
	space.Store
	backup *Backup
	id     ident.ShardID
}

// readCatalog returns the result of a query of the space's catalog.
func readCatalog[T any](ctx context.Context, s backupSpace, query func(catalog.View) (T, error)) (result T, err error) {
	viewErr := s.backup.view(ctx, s.id, func(r kv.Reader) { result, err = query(catalog.View{Reader: r}) })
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

func (s backupSpace) LookupName(ctx context.Context, dir, name string) (*catalog.Entry, error) {
	return readCatalog(ctx, s, func(v catalog.View) (*catalog.Entry, error) {
		parent, err := v.Stat(dir)
		if err != nil {
			return nil, err
		}
		if e, ok := v.LookupFolded(parent.Node, name); ok {
			return &e, nil
		}
		return nil, nil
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
	s.backup.bytesRead.Add(int64(len(c.Inline)))
	return manifest.Open(ctx, c, s.backup.readChunk)
}

func (backupSpace) Barrier(context.Context) error { return nil }
