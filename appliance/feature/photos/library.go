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
	// ErrNoThumbnail says that no box can make a picture of this version of a file: it is broken,
	// too large, or of a kind that only a browser decodes (see Offer).
	ErrNoThumbnail = thumbnail.ErrNoThumbnail
	// ErrInvalidUpload says that what was offered is no JPEG, or too large for a print.
	ErrInvalidUpload = errors.New("not a small JPEG")
)

// SpaceLocator tells where the spaces are.
type SpaceLocator interface {
	// LocalSpaces returns the spaces of which this box has a copy.
	LocalSpaces() ([]ident.ShardID, error)
	// Holders returns the boxes that have a copy of a space.
	Holders(id ident.ShardID) []ident.BoxID
	// ReadOnlyView returns a view of all that is in a space.
	ReadOnlyView(id ident.ShardID) *space.FS
	// CircleChanged returns a channel that is closed when one of these may have changed.
	CircleChanged() <-chan struct{}
}

// Config is what a Library works with. The zero Config is a box alone that keeps all in
// memory, and does nothing ahead of time.
type Config struct {
	// Dir is the folder of the prints; "" keeps them in memory.
	Dir string
	// HasFreeSpace reports whether the disk has room for prints; nil means that it has.
	HasFreeSpace func() bool
	// Generator decodes pictures; nil means a Maker of its own.
	Generator *thumbnail.Generator
	// Circle has the spaces whose prints Run makes; nil means none, and then Order reads
	// the facts of the photos that it does not know, for some seconds.
	Circle SpaceLocator
	// Box is this one, and Net reaches the others. They go with Circle.
	Box ident.BoxID
	Net thumbsync.Network
	// Now is the clock, in the zone of the house; nil means time.Now.
	Now func() time.Time
	// Logger may be nil.
	Logger *slog.Logger
}

// Library has the photos of all spaces. A box has one. It is safe for concurrent use.
// Who may see a space may see its photos: every method goes through the caller's view.
type Library struct {
	cfg           Config
	scheduler     *priorityScheduler
	imageCache    *lruImageCache
	priorityQueue chan viewRequest // prints that somebody has looked for
	prefetchQueue chan viewRequest // the last photo that somebody has on a screen

	scanSem   chan struct{} // full while a space is looked through ahead of time
	uploadSem chan struct{} // full while what a browser drew is decoded

	mu        sync.Mutex // guards what follows
	spaces    map[space.Identity]*spaceState
	generated int
	closed    bool // Run has ended, and the folder is no longer this library's
}

// New returns a Library. It works without Run, but does nothing ahead of time.
func New(cfg Config) *Library {
	if cfg.Generator == nil {
		cfg.Generator = thumbnail.New(thumbnail.Config{})
	}
	if cfg.HasFreeSpace == nil {
		cfg.HasFreeSpace = func() bool { return true }
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	l := &Library{
		cfg: cfg, scheduler: newPriorityScheduler(), imageCache: &lruImageCache{}, priorityQueue: make(chan viewRequest, priorityQueueSize), prefetchQueue: make(chan viewRequest, 1),
		scanSem: make(chan struct{}, 1), uploadSem: make(chan struct{}, 1), spaces: map[space.Identity]*spaceState{},
	}
	if cfg.Net != nil {
		thumbsync.Serve(cfg.Net, l.handleRequest)
	}
	return l
}

// GeneratedCount counts the prints that this box has decoded itself since it started.
func (l *Library) GeneratedCount() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.generated
}

// idleTimeout is how long the order of a space stays in memory when nothing needs it.
const idleTimeout = time.Hour

// spaceState is what is in memory of one space.
type spaceState struct {
	id         space.Identity
	hasReplica bool                     // this box has a copy; else the shelf is in memory, and has no prints
	thumbStore func() *thumbstore.Store // read at the first call

	refCount  int         // guarded by Library.mu
	idleTimer *time.Timer // likewise

	timelineSem         chan struct{} // full while what follows is used
	tree                *timeline.Tree
	treeReadAt          time.Time // when the tree was
	cachedTimeline      *Timeline
	storeChangeCount    uint64    // the changes of the shelf that the order has
	metadataRequestedAt time.Time // for the facts that the order lacks
}

// acquireSpace returns the collection of a space, which stays until done is called.
func (l *Library) acquireSpace(fs *space.FS) (c *spaceState, done func()) {
	id := fs.Identity()
	hasReplica := l.cfg.Circle == nil || slices.Contains(l.cfg.Circle.Holders(id.Shard), l.cfg.Box)
	l.mu.Lock()
	defer l.mu.Unlock()
	if c = l.spaces[id]; c == nil || c.hasReplica != hasReplica && c.refCount == 0 {
		l.evictSpace(c)
		c = l.newSpaceState(id, hasReplica)
		l.spaces[id] = c
	}
	c.refCount++
	return c, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		c.refCount--
		c.idleTimer.Reset(idleTimeout)
	}
}

// newSpaceState reads nothing yet. mu is held.
func (l *Library) newSpaceState(id space.Identity, hasReplica bool) *spaceState {
	var storeConfig thumbstore.Config
	if hasReplica && id.Shard != 0 && l.cfg.Dir != "" && !l.closed {
		storeConfig = thumbstore.Config{Path: filepath.Join(l.cfg.Dir, id.Shard.String()), HasFreeSpace: l.cfg.HasFreeSpace}
	}
	c := &spaceState{id: id, hasReplica: hasReplica, timelineSem: make(chan struct{}, 1)}
	c.thumbStore = sync.OnceValue(func() *thumbstore.Store { return thumbstore.Open(storeConfig) })
	c.idleTimer = time.AfterFunc(idleTimeout, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if c.refCount == 0 {
			l.evictSpace(c)
		}
	})
	return c
}

// evictSpace forgets a collection, which may be nil. mu is held.
func (l *Library) evictSpace(c *spaceState) {
	if c != nil && l.spaces[c.id] == c {
		c.idleTimer.Stop()
		c.thumbStore().Close()
		delete(l.spaces, c.id)
	}
}

// SetFavourite gives a photo its heart, the star of phones, or takes it from the photo and all its copies.
func (l *Library) SetFavourite(ctx context.Context, fs *space.FS, path string, favourite bool) error {
	paths, value := []string{path}, []byte("\n1")
	if !favourite {
		all, err := l.LoadTimeline(ctx, fs)
		if err != nil {
			return err
		}
		paths, value = append(slices.DeleteFunc(all.FavouritePaths(path), func(p string) bool { return p == path }), path), nil
	}
	for _, p := range paths {
		if _, err := fs.SetProps(ctx, p, map[string][]byte{timeline.FavouriteProp: value}, space.WriteOptions{}); err != nil {
			return fmt.Errorf("set favourite: %w", err)
		}
	}
	return nil
}

// SetDateTaken says when a photo was taken: the clock that when shows in its own zone. The zero
// time takes back what was said. The file's bytes stay as they are.
func (l *Library) SetDateTaken(ctx context.Context, fs *space.FS, path string, when time.Time) error {
	var value []byte
	if !when.IsZero() {
		value = photometa.FormatTakenAt(when)
	}
	if _, err := fs.SetProps(ctx, path, map[string][]byte{photometa.TakenAtProp: value}, space.WriteOptions{}); err != nil {
		return fmt.Errorf("set date: %w", err)
	}
	return nil
}
