package appliance

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/album"
	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/appliance/files/trash"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/maintenance/quota"
	"redhen/raftnode/network/chunksync"
	"redhen/raftnode/replica/journal"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

// spaces finds the spaces of people for the doors: an account sees its own, and the albums that
// it has a right in.
type spaces struct {
	node   *raftnode.Node
	box    ident.BoxID
	chunks *chunk.Store
}

func (a *Appliance) spaces() spaces { return spaces{a.node, a.id, a.chunks} }

// Albums returns the albums and shared folders of the circle.
func (a *Appliance) Albums() album.Albums { return a.spaces().albums() }

func (s spaces) albums() album.Albums { return album.New(s.node, s.whole) }

// Sites returns the websites of the circle.
func (a *Appliance) Sites() site.Sites { return a.spaces().sites() }

func (s spaces) sites() site.Sites {
	return site.New(site.Config{Circle: s.node, Box: s.box, Whole: s.whole})
}

func (a *Appliance) trash() trash.Trash {
	open := func(sp circlestate.Space) trash.Store {
		whole := store{Space: a.node.Space(sp.ID), node: a.node}
		if sp.Name == circlestate.AlbumName(sp.ID) {
			return weighed{album.Files(whole), whole}
		}
		if sp.Site != nil {
			return weighed{site.Files(whole), whole}
		}
		return whole
	}
	return trash.Trash{Circle: a.node, Open: open, Now: a.now}
}

// weighed is the files of an album or a site, for the trash.
type weighed struct {
	space.Store
	whole store
}

// Weigh says what ends with removed files.
func (w weighed) Weigh(ctx context.Context, nodes []catalog.NodeID) ([]manifest.Print, int64, error) {
	return w.whole.Weigh(ctx, nodes)
}

// Names returns the name of the space that has an account's own files. Albums have names by
// chance, and are listed by Albums.
func (s spaces) Names(_ context.Context, account ident.AccountID) (names []string, err error) {
	err = s.node.Directory(func(v circlestate.View) error {
		acc, _ := v.Account(account)
		if sp, ok := v.Space(acc.Space); ok {
			names = append(names, sp.Name)
		}
		return nil
	})
	return names, err
}

// Space returns an account's view of a space, space.ErrNotFound when it may not see one of that name.
func (s spaces) Space(_ context.Context, account ident.AccountID, name string) (*space.FS, error) {
	return s.view(byNameFor(account, name), func(sp circlestate.Space) (ident.AccountID, circlestate.Right) { return account, sp.May(account) })
}

// As is Space by the ID: for whoever acts in an account's name, as the guests of a link do.
func (s spaces) As(account ident.AccountID, id ident.ShardID) (*space.FS, error) {
	return s.view(byID(id), func(sp circlestate.Space) (ident.AccountID, circlestate.Right) { return account, sp.May(account) })
}

// Shown returns a view of a space that only reads, and is nobody's.
func (s spaces) Shown(id ident.ShardID) (*space.FS, error) {
	return s.view(byID(id), func(circlestate.Space) (ident.AccountID, circlestate.Right) { return "", circlestate.Look })
}

type finder func(circlestate.View) (circlestate.Space, bool)

func byName(name string) finder {
	return func(v circlestate.View) (circlestate.Space, bool) { return v.SpaceByName(name) }
}

func byID(id ident.ShardID) finder {
	return func(v circlestate.View) (circlestate.Space, bool) { return v.Space(id) }
}

// view returns the view that somebody has of a space, space.ErrNotFound when it has ended or they have no right in it.
func (s spaces) view(find finder, as func(circlestate.Space) (ident.AccountID, circlestate.Right)) (fs *space.FS, err error) {
	err = s.node.Directory(func(v circlestate.View) error {
		sp, ok := find(v)
		who, may := as(sp)
		switch {
		case !ok || may == circlestate.Nothing || sp.Ended != 0:
			return space.ErrNotFound
		case v.IsAlbum(sp):
			fs = s.albums().Guarded(sp, who, may)
		case sp.Site != nil && may < circlestate.Care: // visitors come by its own door
			return space.ErrNotFound
		case sp.Site != nil:
			fs = s.sites().Guarded(sp, who)
		default:
			cfg := s.whole(sp, who)
			cfg.ReadOnly = may < circlestate.Care
			fs = space.New(cfg)
		}
		return nil
	})
	return fs, err
}

// whole describes a view of all that is in a space, with every right.
func (s spaces) whole(sp circlestate.Space, who ident.AccountID) space.Config {
	files := s.node.Space(sp.ID)
	st := heldStore{store{files, s.node, who}, s}
	return space.Config{Store: st, Fits: st.fits, Account: who, Began: time.UnixMilli(sp.Created), Usage: s.usage(files)}
}

// usage returns what counts the room of a space.
func (s spaces) usage(files *raftnode.Space) func(context.Context) (space.Usage, error) {
	return func(ctx context.Context) (space.Usage, error) {
		stats, err := files.Stats(ctx)
		if err != nil {
			return space.Usage{}, known(err)
		}
		return space.Usage{Used: stats.Bytes, Available: files.Free(ctx), Known: true}, nil
	}
}

// All returns all spaces of the circle, by their names.
func (s spaces) All() (list []circlestate.Space, err error) {
	err = s.node.Directory(func(v circlestate.View) error {
		list = v.Spaces()
		return nil
	})
	slices.SortFunc(list, func(a, b circlestate.Space) int { return strings.Compare(a.Name, b.Name) })
	return list, err
}

// OwnersView returns the view of a space that its owner has.
func (s spaces) OwnersView(name string) (*space.FS, error) {
	return s.view(byName(name), func(sp circlestate.Space) (ident.AccountID, circlestate.Right) { return sp.Owner, circlestate.Care })
}

// heldStore is a store that knows which bytes lie at this box.
type heldStore struct {
	store
	spaces spaces
}

var _ space.Holder = heldStore{}

// Holds reports whether this box keeps a copy of the space, and has every chunk of a content of it.
// Without a copy, chunks that are here may be garbage, and about to go.
func (s heldStore) Holds(ctx context.Context, c manifest.Content) bool {
	if !slices.Contains(placed{Node: s.spaces.node}.Holders(s.Shard()), s.spaces.box) {
		return false
	}
	here := func(_ context.Context, h chunk.Hash) ([]byte, error) { return s.spaces.chunks.Get(h) }
	for h, err := range manifest.Walk(ctx, c, here) {
		if err != nil || !s.spaces.chunks.Has(h) {
			return false
		}
	}
	return true
}

// store is a space of the node with the errors that the doors know.
type store struct {
	*raftnode.Space
	node   *raftnode.Node
	author ident.AccountID // whose removed files make room for an upload
}

var _ space.Store = store{}

// Upload stores bytes.
func (s store) Upload(ctx context.Context, r io.Reader) (manifest.Content, error) {
	c, err := s.UploadFor(ctx, s.author, r, space.Expected(r))
	return c, whyFull(err)
}

func (s store) fits(ctx context.Context, size int64) error {
	return whyFull(s.Fits(ctx, s.author, size))
}

// whyFull is known for an error of an upload.
func whyFull(err error) error {
	switch {
	case errors.Is(err, raftnode.ErrTooLittle):
		return fmt.Errorf("%w: %w", space.ErrFullStill, err)
	case errors.Is(err, quota.ErrGiven):
		return fmt.Errorf("%w: %w", space.ErrNotGiven, err)
	case errors.Is(err, quota.ErrKeepersPart):
		return fmt.Errorf("%w: %w", space.ErrFullForOthers, err)
	case errors.Is(err, raftnode.ErrOldBox):
		return fmt.Errorf("%w: %w", space.ErrFullOldBox, err)
	case errors.Is(err, raftnode.ErrRoomLater):
		return fmt.Errorf("%w: %w", space.ErrFullForNow, err)
	}
	return known(err)
}

// Weigh says what ends with removed files.
func (s store) Weigh(ctx context.Context, nodes []catalog.NodeID) ([]manifest.Print, int64, error) {
	contents, frees, err := s.Space.Weigh(ctx, nodes)
	return contents, frees, s.known(err)
}

// Write carries an operation out.
func (s store) Write(ctx context.Context, author ident.AccountID, op catalog.Op, insist int) (catalog.Outcome, int, error) {
	out, kept, err := s.Space.Write(ctx, author, op, insist)
	return out, kept, s.known(err)
}

// Stat returns what stands at a path.
func (s store) Stat(ctx context.Context, path string) (catalog.Entry, error) {
	e, err := s.Space.Stat(ctx, path)
	return e, s.known(err)
}

// List returns some entries of a directory.
func (s store) List(ctx context.Context, path, from string, limit int) ([]catalog.Entry, error) {
	list, err := s.Space.List(ctx, path, from, limit)
	return list, s.known(err)
}

// Named returns what is in the way of a name.
func (s store) Named(ctx context.Context, dir, name string) (*catalog.Entry, error) {
	e, err := s.Space.Named(ctx, dir, name)
	return e, s.known(err)
}

// Rules tells by which rules the space is kept.
func (s store) Rules(ctx context.Context) (catalog.Rules, error) {
	rules, err := s.Space.Rules(ctx)
	return rules, s.known(err)
}

// Versions returns the kept versions of a file.
func (s store) Versions(ctx context.Context, path string) ([]catalog.Version, error) {
	list, err := s.Space.Versions(ctx, path)
	return list, s.known(err)
}

// Removed returns some of what was removed.
func (s store) Removed(ctx context.Context, from string, limit int) ([]catalog.Removed, error) {
	list, err := s.Space.Removed(ctx, from, limit)
	return list, s.known(err)
}

// Locks returns the locks in force.
func (s store) Locks(ctx context.Context) ([]catalog.Lock, error) {
	list, err := s.Space.Locks(ctx)
	return list, s.known(err)
}

// Search returns entries whose names have all words of a text.
func (s store) Search(ctx context.Context, text string, limit int) ([]catalog.Found, bool, error) {
	list, more, err := s.Space.Search(ctx, text, limit)
	return list, more, s.known(err)
}

// Find returns entries by their kind and time.
func (s store) Find(ctx context.Context, path string, q catalog.Query, limit int) ([]catalog.Found, bool, error) {
	list, more, err := s.Space.Find(ctx, path, q, limit)
	return list, more, s.known(err)
}

// Locate returns the entry whose node begins with some bytes.
func (s store) Locate(ctx context.Context, prefix []byte) (catalog.Found, error) {
	found, err := s.Space.Locate(ctx, prefix)
	return found, s.known(err)
}

// Size returns the bytes below a path.
func (s store) Size(ctx context.Context, path string) (int64, error) {
	size, err := s.Space.Size(ctx, path)
	return size, s.known(err)
}

// known tells a space that stayed with the other side of a parting from one that is lost.
func (s store) known(err error) error {
	if errors.Is(err, raftnode.ErrLost) && withOtherSide(s.node, s.Shard()) {
		return fmt.Errorf("%w: %w", space.ErrOtherSide, err)
	}
	return known(err)
}

func withOtherSide(node *raftnode.Node, id ident.ShardID) (is bool) {
	_ = node.Directory(func(v circlestate.View) error { // without a circle there is no other side
		is = len(v.WithOthers(id)) > 0
		return nil
	})
	return is
}

// known adds to an error of the node what the doors call it.
func known(err error) error {
	if err == nil {
		return nil
	}
	if past, is := errors.AsType[*raftnode.PastRoomError](err); is && past.Own {
		return &space.OwnRoomError{Takes: past.Takes, May: past.May, Keepers: past.Keepers}
	} else if is {
		return fmt.Errorf("%w: %w", space.ErrPastRoom, err)
	}
	for theirs, ours := range map[error]error{
		chunk.ErrFull:            space.ErrFull,
		journal.ErrFull:          space.ErrFull,
		chunksync.ErrFull:        space.ErrFull,
		raftnode.ErrNeedsHouse:   space.ErrNeedsHouse,
		raftnode.ErrOldBox:       space.ErrOldBox,
		raftnode.ErrStateDamaged: space.ErrListDamaged,
		raftnode.ErrApart:        space.ErrUnreachable,
		raftnode.ErrNoSpace:      space.ErrUnreachable,
		raftnode.ErrLost:         space.ErrLost,
		raftnode.ErrLate:         context.DeadlineExceeded,
		chunk.ErrMissing:         space.ErrOwed,
	} {
		if errors.Is(err, theirs) {
			return fmt.Errorf("%w: %w", ours, err)
		}
	}
	return err
}
