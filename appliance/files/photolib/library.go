// Package photolib sorts the photos and videos of a space (a replicated file tree) into a timeline by
// the time at which they were taken, and maintains a thumbnail for each. A holder is a box that
// stores a replica of the space.
//
// Every house derives this data from the files by the same rules, so it can be discarded at any
// time. appliance/feature/photos/DESIGN.md describes how it is stored and shared.
package photolib

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"redhen/appliance/files/photolib/thumbstore"
	"redhen/appliance/files/photolib/thumbsync"
	"redhen/appliance/files/photolib/timeline"
	"redhen/appliance/files/space"
	"redhen/appliance/files/thumbnail"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/provision/lru"
	"redhen/raftnode/fsm/catalog"
)

var (
	// ErrNoThumbnail means that no box can generate an image for this version of a file. The file
	// is corrupt, too large, or in a format that only a browser can decode (see
	// [Library.UploadThumbnail]).
	ErrNoThumbnail = thumbnail.ErrNoThumbnail
	// ErrInvalidThumbnailUpload means that an uploaded thumbnail is not a JPEG or is too large.
	ErrInvalidThumbnailUpload = errors.New("not a small JPEG")
)

// SpaceLocator reports which boxes hold each space.
type SpaceLocator interface {
	// LocalSpaces returns the spaces of which this box holds a replica.
	LocalSpaces() ([]ident.ShardID, error)
	// Holders returns the boxes that hold a replica of a space.
	Holders(id ident.ShardID) []ident.BoxID
	// ReadOnlyView returns a view of all files in a space.
	ReadOnlyView(id ident.ShardID) *space.FS
	// CircleChanged returns a channel that is closed when the results of the other methods may have
	// changed.
	CircleChanged() <-chan struct{}
}

// Config configures a [Library]. The zero value describes a standalone box that keeps everything in
// memory and does no background work.
type Config struct {
	// ThumbnailDir is the folder in which thumbnails are stored. If it is empty, they are kept in memory.
	ThumbnailDir string
	// HasFreeSpace reports whether the disk has free space for thumbnails. If it is nil, the disk
	// is assumed to have free space.
	HasFreeSpace func() bool
	// ThumbnailGenerator decodes and scales images. If it is nil, the Library creates its own.
	ThumbnailGenerator *thumbnail.Generator
	// SpaceLocator provides the spaces for which Run generates thumbnails. If it is nil, Run
	// processes no spaces, and LoadTimeline itself spends up to a few seconds reading the metadata
	// of photos that it has not seen before.
	SpaceLocator SpaceLocator
	// Box is the ID of this box, and Net connects to the other boxes. Both are needed only if
	// SpaceLocator is set.
	Box ident.BoxID
	Net thumbsync.Network
	// PersonalSpaceOwner returns the owner of a personal space, or "" for any other space. If it is
	// nil, no space is personal, and timelines show every photo.
	PersonalSpaceOwner func(space.Identity) (ident.AccountID, error)
	// FormatLevel returns the format level of the circle. If it is nil, all features are available.
	FormatLevel func() uint64
	// SetCopiesHidden hides or shows the copies in albums of files that a user has just hidden or
	// unhidden. It may be nil.
	SetCopiesHidden func(ctx context.Context, fs *space.FS, paths []string, hidden bool) error
	// Now returns the current time in the time zone of the house. If it is nil, time.Now is used.
	Now func() time.Time
	// Logger may be nil.
	Logger *slog.Logger
}

// Library manages the photos of all spaces. Each box has one Library. It is safe for concurrent
// use.
//
// Every method reads through the caller's view of the space, so a user can see the photos of
// exactly those spaces that they can read.
type Library struct {
	cfg                     Config
	backup                  Backup // may be nil
	scheduler               *priorityScheduler
	imageCache              *lru.Cache[imageKey, []byte]
	requestedThumbnailQueue chan viewRequest // thumbnails that a user has requested
	prefetchQueue           chan viewRequest // photos that users are about to view full screen

	scanSem   chan struct{} // semaphore held while a space is scanned in the background
	decodeSem chan struct{} // semaphore held while an image is decoded in this process

	mu                      sync.Mutex // guards the fields below
	spaces                  map[space.Identity]*spaceState
	generatedThumbnailCount int
	closed                  bool // Run has returned, so Config.ThumbnailDir must not be used
}

// New returns a Library. The Library works without Run, but then does no background work.
func New(cfg Config) *Library {
	if cfg.ThumbnailGenerator == nil {
		cfg.ThumbnailGenerator = thumbnail.New(thumbnail.Config{})
	}
	if cfg.HasFreeSpace == nil {
		cfg.HasFreeSpace = func() bool { return true }
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	l := &Library{
		cfg: cfg, scheduler: newPriorityScheduler(), imageCache: lru.New[imageKey, []byte](maxImageCacheBytes), requestedThumbnailQueue: make(chan viewRequest, requestedThumbnailQueueSize), prefetchQueue: make(chan viewRequest, prefetchQueueSize),
		scanSem: make(chan struct{}, 1), decodeSem: make(chan struct{}, 1), spaces: map[space.Identity]*spaceState{},
	}
	if cfg.Net != nil {
		thumbsync.Serve(cfg.Net, l.handleRequest)
	}
	return l
}

// GeneratedThumbnailCount returns the number of files for which this box has generated a thumbnail itself,
// or has tried to but could not decode the file, since it started.
func (l *Library) GeneratedThumbnailCount() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.generatedThumbnailCount
}

// idleSpaceEvictionDelay is how long the timeline of an unused space stays in memory.
const idleSpaceEvictionDelay = time.Hour

// spaceState is the in-memory state of one space.
type spaceState struct {
	id         space.Identity
	hasReplica bool                     // whether this box stores the space; if not, thumbStore is in memory and holds only metadata
	thumbStore func() *thumbstore.Store // opens the store on the first call

	backupIndex  backupIndex
	staleEntries staleEntries // guarded by Library.scanSem

	cameraMu    sync.Mutex // guards cameraNames
	cameraNames map[thumbstore.CameraID]string

	refCount  int                            // guarded by Library.mu
	idleTimer *time.Timer                    // guarded by Library.mu
	folders   map[catalog.NodeID]*spaceState // of the shared folders in the space; guarded by Library.mu

	backgroundLoadSem chan struct{}            // semaphore held while [Library.LoadShared] loads the timeline
	latestTimeline    atomic.Pointer[Timeline] // the last timeline that was built

	timelineSem         chan struct{} // semaphore that guards the fields below
	tree                *timeline.Tree
	treeReadAt          time.Time // when tree was read
	cachedTimeline      *Timeline
	storeChangeCount    uint64    // thumbStore's ChangeCount when cachedTimeline was built
	metadataRequestedAt time.Time // when missing metadata was last requested
	outdatedRequestedAt time.Time // when outdated metadata was last requested again
}

// acquireSpace returns the cached photo timeline and thumbnail store of a space, and keeps them in
// memory until done is called.
func (l *Library) acquireSpace(fs *space.FS) (c *spaceState, done func()) {
	view := fs.Identity()
	id := view
	id.Root = catalog.RootNodeID
	hasReplica := l.cfg.SpaceLocator == nil || slices.Contains(l.cfg.SpaceLocator.Holders(id.Shard), l.cfg.Box)
	l.mu.Lock()
	defer l.mu.Unlock()
	if c = l.spaces[id]; c == nil || c.hasReplica != hasReplica && c.refCount == 0 {
		l.evictSpace(c)
		c = l.newSpaceState(id, hasReplica)
		l.spaces[id] = c
	}
	whole := c
	if whole.refCount++; view != id {
		c = whole.folderState(view)
	}
	return c, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		whole.refCount--
		whole.idleTimer.Reset(idleSpaceEvictionDelay)
	}
}

// newSpaceState creates the in-memory state of a space, which consists of its photo timeline and
// its thumbnail store, without reading anything from disk. The thumbnails are kept in files only if
// hasReplica is true, which means that this box stores the space. The caller must hold mu.
func (l *Library) newSpaceState(id space.Identity, hasReplica bool) *spaceState {
	var storeConfig thumbstore.Config
	if hasReplica && id.Shard != 0 && l.cfg.ThumbnailDir != "" && !l.closed {
		storeConfig = thumbstore.Config{Path: filepath.Join(l.cfg.ThumbnailDir, id.Shard.String()), HasFreeSpace: l.cfg.HasFreeSpace}
	}
	c := newEmptySpaceState(id, hasReplica)
	c.thumbStore = sync.OnceValue(func() *thumbstore.Store { return thumbstore.Open(storeConfig) })
	c.idleTimer = time.AfterFunc(idleSpaceEvictionDelay, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if c.refCount == 0 {
			l.evictSpace(c)
		}
	})
	return c
}

func newEmptySpaceState(id space.Identity, hasReplica bool) *spaceState {
	return &spaceState{
		id: id, hasReplica: hasReplica, cameraNames: map[thumbstore.CameraID]string{},
		timelineSem: make(chan struct{}, 1), backgroundLoadSem: make(chan struct{}, 1),
	}
}

// evictSpace closes the thumbnail store of a space and drops its spaceState from memory. It does
// nothing if c is nil. The caller must hold mu.
func (l *Library) evictSpace(c *spaceState) {
	if c != nil && l.spaces[c.id] == c {
		c.idleTimer.Stop()
		c.thumbStore().Close()
		delete(l.spaces, c.id)
	}
}

// SetFavourite marks a photo as a favourite, or removes the mark from the photo and all of its
// duplicates. The web pages show the mark as a heart, and phones show it as a star.
func (l *Library) SetFavourite(ctx context.Context, fs *space.FS, path string, favourite bool) error {
	paths, value := []string{path}, []byte("\n1")
	if !favourite {
		all, err := l.LoadTimeline(ctx, fs)
		if err != nil {
			return err
		}
		paths, value = append(slices.DeleteFunc(all.Containing(path).FavouritePaths(path), func(p string) bool { return p == path }), path), nil
	}
	for _, p := range paths {
		if _, err := fs.SetProps(ctx, p, map[string][]byte{timeline.FavouriteProp: value}, space.WriteOptions{}); err != nil {
			return fmt.Errorf("set favourite: %w", err)
		}
	}
	return nil
}

// SetDateTaken sets the date on which a photo was taken. It stores the wall-clock date and time of
// the argument when, as read in that argument's own time zone. The zero time removes a date that
// was set earlier. The content of the file is not changed.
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
