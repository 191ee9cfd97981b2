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
	"redhen/provision/lru"
	"redhen/raftnode/fsm/catalog"
)

// guestUploadState holds a box's in-memory state for all guest uploads.
type guestUploadState struct {
	uploadManager  *upload.Manager
	addToAlbumLock chan struct{} // held while an uploaded file is added to its album
	filesByLink    *lru.Cache[KeyHash, *guestFolder]

	mu            sync.Mutex // guards trafficByLink
	trafficByLink map[KeyHash]*uploadTrafficCounter
}

func newGuestUploadState(uploads *upload.Manager) *guestUploadState {
	if uploads == nil {
		uploads = upload.NewManager(nil)
	}
	return &guestUploadState{
		uploadManager: uploads, addToAlbumLock: make(chan struct{}, 1),
		filesByLink: lru.New[KeyHash, *guestFolder](maxLinksWithCachedGuestFiles), trafficByLink: map[KeyHash]*uploadTrafficCounter{},
	}
}

// lockAddToAlbum acquires addToAlbumLock and returns a function that releases it.
func (g *guestUploadState) lockAddToAlbum(ctx context.Context) (unlock func(), err error) {
	select {
	case g.addToAlbumLock <- struct{}{}:
		return func() { <-g.addToAlbumLock }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// guestFolder is an immutable snapshot of the files that the guests of one link have in a folder.
type guestFolder struct {
	digest     catalog.Digest
	files      []guestFile
	subfolders map[string]*guestFolder // keyed by path
}

// guestFile is a file that a guest uploaded.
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

// maxLinksWithCachedGuestFiles limits the number of links whose guest files are cached.
const maxLinksWithCachedGuestFiles = 32

// guestFiles returns the files in the link's target that this link's guests uploaded, even if they have
// since been moved to other folders. It lists only the folders that have changed since the previous
// call.
func (v *Visit) guestFiles(ctx context.Context) (*guestFolder, error) {
	g := v.manager.guestUploads
	top, err := v.spaceFS.Stat(ctx, v.Target.Path)
	if err != nil {
		return nil, err
	}
	old, _ := g.filesByLink.Get(v.KeyHash)
	f, err := v.scanGuestFolder(ctx, top, old)
	if err != nil {
		return nil, err
	}
	g.filesByLink.Put(v.KeyHash, f, 1)
	return f, nil
}

func (v *Visit) scanGuestFolder(ctx context.Context, dir space.Info, old *guestFolder) (*guestFolder, error) {
	if old == nil {
		old = &guestFolder{}
	} else if old.digest == dir.DirDigest && dir.DirDigest != (catalog.Digest{}) {
		return old, nil
	}
	read := v.spaceFS.BeginRead(dir)
	list, err := v.spaceFS.List(ctx, dir.Path)
	f, link := &guestFolder{subfolders: map[string]*guestFolder{}}, v.linkTag()
	for _, info := range list {
		if tag := string(info.Props[guestTagProp]); !info.IsDir && strings.HasPrefix(tag, link) {
			f.files = append(f.files, guestFile{info.Path, tag, info.Size})
		} else if info.IsDir && err == nil {
			f.subfolders[info.Path], err = v.scanGuestFolder(ctx, info, old.subfolders[info.Path])
		}
	}
	f.digest = read.ConfirmedDigest(ctx)
	return f, err
}

// GuestUploadPaths returns the paths of the files that the current guest has uploaded.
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

// checkLinkQuota returns [ErrUploadLimitReached] unless the link can accept one more file of the
// given size.
func (v *Visit) checkLinkQuota(ctx context.Context, size int64) error {
	all, err := v.guestFiles(ctx)
	if err != nil {
		return err
	}
	files, left := 0, int64(MaxGuestBytesPerLink)
	all.forEachFile(func(s guestFile) { files, left = files+1, left-s.size })
	if files >= MaxGuestFilesPerLink || size > left {
		return ErrUploadLimitReached
	}
	return nil
}

// uploadTrafficCounter counts all bytes uploaded through a share link within a week. The bytes of
// unfinished or rejected uploads count too, because they also stay on the disk for a week.
type uploadTrafficCounter struct {
	windowStart time.Time
	bytes       int64
}

const (
	uploadTrafficWindow   = 7 * 24 * time.Hour
	maxUploadBytesPerWeek = MaxGuestBytesPerLink * 3 / 2
)

// recordTraffic records n bytes received through a link and reports whether the link is still
// within its weekly limit.
func (g *guestUploadState) recordTraffic(link KeyHash, n int) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	maps.DeleteFunc(g.trafficByLink, func(_ KeyHash, c *uploadTrafficCounter) bool { return time.Since(c.windowStart) > uploadTrafficWindow })
	if g.trafficByLink[link] == nil {
		g.trafficByLink[link] = &uploadTrafficCounter{windowStart: time.Now()}
	}
	g.trafficByLink[link].bytes += int64(n)
	return g.trafficByLink[link].bytes <= maxUploadBytesPerWeek
}

// limitTraffic wraps a request body so that reading fails with [ErrUploadLimitReached] once the
// link exceeds its weekly limit.
func (v *Visit) limitTraffic(body io.Reader) io.Reader { return trafficLimitedReader{body, v} }

type trafficLimitedReader struct {
	body  io.Reader
	visit *Visit
}

// Read reads from the body and counts the bytes toward the link's weekly limit.
func (r trafficLimitedReader) Read(b []byte) (int, error) {
	n, err := r.body.Read(b)
	if !r.visit.manager.guestUploads.recordTraffic(r.visit.KeyHash, n) {
		return 0, ErrUploadLimitReached
	}
	return n, err
}
