// Package photos puts the photos and films of a space into the order in which they were
// taken, and has a small picture, a print, of each. All of it follows from the files, by the
// same rules at every house: it can be thrown away. DESIGN.md says how it is kept and shared.
package photos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"redhen/appliance/feature/photos/thumbstore"
	"redhen/appliance/feature/photos/thumbsync"
	"redhen/appliance/feature/photos/timeline"
	"redhen/appliance/feature/thumbnail"
	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
)

var (
	// ErrNone says that no box can make a picture of this version of a file: it is broken,
	// too large, or of a kind that only a browser decodes (see Offer).
	ErrNone = thumbnail.ErrNone
	// ErrOffer says that what was offered is no JPEG, or too large for a print.
	ErrOffer = errors.New("not a small JPEG")
)

// Circle tells where the spaces are.
type Circle interface {
	// Held returns the spaces of which this box has a copy.
	Held() ([]ident.ShardID, error)
	// Holders returns the boxes that have a copy of a space.
	Holders(id ident.ShardID) []ident.BoxID
	// View returns a view of all that is in a space.
	View(id ident.ShardID) *space.FS
	// News returns a channel that is closed when one of these may have changed.
	News() <-chan struct{}
}

// Config is what a Library works with. The zero Config is a box alone that keeps all in
// memory, and does nothing ahead of time.
type Config struct {
	// Dir is the folder of the prints; "" keeps them in memory.
	Dir string
	// Room reports whether the disk has room for prints; nil means that it has.
	Room func() bool
	// Previews decodes pictures; nil means a Maker of its own.
	Previews *thumbnail.Maker
	// Circle has the spaces whose prints Run makes; nil means none, and then Order reads
	// the facts of the photos that it does not know, for some seconds.
	Circle Circle
	// Box is this one, and Net reaches the others. They go with Circle.
	Box ident.BoxID
	Net thumbsync.Net
	// Now is the clock, in the zone of the house; nil means time.Now.
	Now func() time.Time
	// Logger may be nil.
	Logger *slog.Logger
}

// Library has the photos of all spaces. A box has one. It is safe for concurrent use.
// Who may see a space may see its photos: every method goes through the caller's view.
type Library struct {
	cfg    Config
	turns  *turns
	recent *recent
	wishes chan wish // prints that somebody has looked for
	ahead  chan wish // the last photo that somebody has on a screen

	planning chan struct{} // full while a space is looked through ahead of time
	drawing  chan struct{} // full while what a browser drew is decoded

	mu   sync.Mutex // guards what follows
	open map[space.Identity]*collection
	made int
	over bool // Run has ended, and the folder is no longer this library's
}

// New returns a Library. It works without Run, but does nothing ahead of time.
func New(cfg Config) *Library {
	if cfg.Previews == nil {
		cfg.Previews = thumbnail.New(thumbnail.Config{})
	}
	if cfg.Room == nil {
		cfg.Room = func() bool { return true }
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	l := &Library{
		cfg: cfg, turns: newTurns(), recent: &recent{}, wishes: make(chan wish, maxWishes), ahead: make(chan wish, 1),
		planning: make(chan struct{}, 1), drawing: make(chan struct{}, 1), open: map[space.Identity]*collection{},
	}
	if cfg.Net != nil {
		thumbsync.Serve(cfg.Net, l.answer)
	}
	return l
}

// Made counts the prints that this box has decoded itself since it started.
func (l *Library) Made() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.made
}

// keepFor is how long the order of a space stays in memory when nothing needs it.
const keepFor = time.Hour

// collection is what is in memory of one space.
type collection struct {
	id    space.Identity
	held  bool                     // this box has a copy; else the shelf is in memory, and has no prints
	shelf func() *thumbstore.Shelf // read at the first call

	users int         // guarded by Library.mu
	idle  *time.Timer // likewise

	busy  chan struct{} // full while what follows is used
	tree  *timeline.Tree
	read  time.Time // when the tree was
	order *Order
	knows uint64    // the changes of the shelf that the order has
	asked time.Time // for the facts that the order lacks
}

// use returns the collection of a space, which stays until done is called.
func (l *Library) use(fs *space.FS) (c *collection, done func()) {
	id := fs.Identity()
	held := l.cfg.Circle == nil || slices.Contains(l.cfg.Circle.Holders(id.Shard), l.cfg.Box)
	l.mu.Lock()
	defer l.mu.Unlock()
	if c = l.open[id]; c == nil || c.held != held && c.users == 0 {
		l.drop(c)
		c = l.newCollection(id, held)
		l.open[id] = c
	}
	c.users++
	return c, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		c.users--
		c.idle.Reset(keepFor)
	}
}

// newCollection reads nothing yet. mu is held.
func (l *Library) newCollection(id space.Identity, held bool) *collection {
	var where thumbstore.Config
	if held && id.Shard != 0 && l.cfg.Dir != "" && !l.over {
		where = thumbstore.Config{Path: filepath.Join(l.cfg.Dir, id.Shard.String()), Room: l.cfg.Room}
	}
	c := &collection{id: id, held: held, busy: make(chan struct{}, 1)}
	c.shelf = sync.OnceValue(func() *thumbstore.Shelf { return thumbstore.Open(where) })
	c.idle = time.AfterFunc(keepFor, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if c.users == 0 {
			l.drop(c)
		}
	})
	return c
}

// drop forgets a collection, which may be nil. mu is held.
func (l *Library) drop(c *collection) {
	if c != nil && l.open[c.id] == c {
		c.idle.Stop()
		c.shelf().Close()
		delete(l.open, c.id)
	}
}

// SetFavourite gives a photo its heart, the star of phones, or takes it from the photo and all its copies.
func (l *Library) SetFavourite(ctx context.Context, fs *space.FS, path string, is bool) error {
	paths, value := []string{path}, []byte("\n1")
	if !is {
		all, err := l.Order(ctx, fs)
		if err != nil {
			return err
		}
		paths, value = append(slices.DeleteFunc(all.Starred(path), func(p string) bool { return p == path }), path), nil
	}
	for _, p := range paths {
		if _, err := fs.SetProps(ctx, p, map[string][]byte{timeline.FavouriteProp: value}, space.WriteOptions{}); err != nil {
			return fmt.Errorf("set favourite: %w", err)
		}
	}
	return nil
}

// SetTaken says when a photo was taken: the clock that when shows in its own zone. The zero
// time takes back what was said. The file's bytes stay as they are.
func (l *Library) SetTaken(ctx context.Context, fs *space.FS, path string, when time.Time) error {
	var value []byte
	if !when.IsZero() {
		value = photometa.Format(when)
	}
	if _, err := fs.SetProps(ctx, path, map[string][]byte{photometa.Prop: value}, space.WriteOptions{}); err != nil {
		return fmt.Errorf("set date: %w", err)
	}
	return nil
}
