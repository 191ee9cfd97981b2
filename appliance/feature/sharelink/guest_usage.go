package sharelink

import (
	"context"
	"io"
	"maps"
	"strings"
	"sync"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/files/upload"
	"redhen/raftnode/fsm/catalog"
)

// guestUploadState is what a box has in memory of all that guests send.
type guestUploadState struct {
	uploads    *upload.Manager
	commitLock chan struct{} // full while a file gets its name

	mu            sync.Mutex // guards what follows
	filesByLink   map[KeyHash]*guestFolder
	trafficByLink map[KeyHash]*trafficCounter
}

func newGuestUploadState() *guestUploadState {
	return &guestUploadState{uploads: upload.NewManager(nil), commitLock: make(chan struct{}, 1), filesByLink: map[KeyHash]*guestFolder{}, trafficByLink: map[KeyHash]*trafficCounter{}}
}

func (g *guestUploadState) lockCommits(ctx context.Context) (unlock func(), err error) {
	select {
	case g.commitLock <- struct{}{}:
		return func() { <-g.commitLock }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// guestFolder is what the guests of one link have in a folder. It does not change.
type guestFolder struct {
	digest     catalog.Digest
	files      []guestFile
	subfolders map[string]*guestFolder // by path
}

type guestFile struct {
	path, guestTag string
	size           int64
}

func (f *guestFolder) forEachFile(fn func(guestFile)) {
	for _, s := range f.files {
		fn(s)
	}
	for _, sub := range f.subfolders {
		sub.forEachFile(fn)
	}
}

// maxCachedLinks bounds the links whose files are.
const maxCachedLinks = 32

// guestFiles returns what the album has of this link's guests, wherever the host has moved it. It lists only folders that have changed.
func (v *Visit) guestFiles(ctx context.Context) (*guestFolder, error) {
	g := v.manager.guests
	top, err := v.files.Stat(ctx, "/")
	if err != nil {
		return nil, err
	}
	g.mu.Lock()
	old := g.filesByLink[v.Hash]
	g.mu.Unlock()
	f, err := v.scanGuestFolder(ctx, top, old)
	if err != nil {
		return nil, err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if old == nil && len(g.filesByLink) >= maxCachedLinks {
		clear(g.filesByLink)
	}
	g.filesByLink[v.Hash] = f
	return f, nil
}

func (v *Visit) scanGuestFolder(ctx context.Context, dir space.Info, old *guestFolder) (*guestFolder, error) {
	if old == nil {
		old = &guestFolder{}
	} else if old.digest == dir.Digest && dir.Digest != (catalog.Digest{}) {
		return old, nil
	}
	list, err := v.files.List(ctx, dir.Path)
	f, link := &guestFolder{digest: dir.Digest, subfolders: map[string]*guestFolder{}}, v.linkTag()
	for _, info := range list {
		if tag := string(info.Props[guestTagProp]); !info.IsDir && strings.HasPrefix(tag, link) {
			f.files = append(f.files, guestFile{info.Path, tag, info.Size})
		} else if info.IsDir && err == nil {
			f.subfolders[info.Path], err = v.scanGuestFolder(ctx, info, old.subfolders[info.Path])
		}
	}
	return f, err
}

// GuestUploadPaths returns the paths of what the guest has sent.
func (v *Visit) GuestUploadPaths(ctx context.Context) (paths []string, err error) {
	if !v.AllowUpload || v.Guest.ID == "" {
		return nil, nil
	}
	all, err := v.guestFiles(ctx)
	if tag := v.guestTag(); err == nil {
		all.forEachFile(func(s guestFile) {
			if s.guestTag == tag && v.IsSharedPath(s.path) {
				paths = append(paths, s.path)
			}
		})
	}
	return paths, err
}

// checkLinkQuota returns ErrUploadLimitReached unless the link takes one more file of a size.
func (v *Visit) checkLinkQuota(ctx context.Context, size int64) error {
	all, err := v.guestFiles(ctx)
	if err != nil {
		return err
	}
	files, left := 0, int64(MaxGuestBytes)
	all.forEachFile(func(s guestFile) { files, left = files+1, left-s.size })
	if files >= MaxGuestFiles || size > left {
		return ErrUploadLimitReached
	}
	return nil
}

// trafficCounter counts all bytes that came by a link within a week: also those that never became a file lie on the disk for so long.
type trafficCounter struct {
	windowStart time.Time
	bytes       int64
}

const (
	trafficWindow     = 7 * 24 * time.Hour
	maxBytesPerWindow = MaxGuestBytes * 3 / 2
)

// recordTraffic reports whether so many more may come.
func (g *guestUploadState) recordTraffic(link KeyHash, n int) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	maps.DeleteFunc(g.trafficByLink, func(_ KeyHash, c *trafficCounter) bool { return time.Since(c.windowStart) > trafficWindow })
	if g.trafficByLink[link] == nil {
		g.trafficByLink[link] = &trafficCounter{windowStart: time.Now()}
	}
	g.trafficByLink[link].bytes += int64(n)
	return g.trafficByLink[link].bytes <= maxBytesPerWindow
}

// limitTraffic returns a body that ends with ErrUploadLimitReached.
func (v *Visit) limitTraffic(body io.Reader) io.Reader { return trafficLimitedReader{body, v} }

type trafficLimitedReader struct {
	body  io.Reader
	visit *Visit
}

// Read reads and counts.
func (c trafficLimitedReader) Read(b []byte) (int, error) {
	n, err := c.body.Read(b)
	if !c.visit.manager.guests.recordTraffic(c.visit.Hash, n) {
		return 0, ErrUploadLimitReached
	}
	return n, err
}
