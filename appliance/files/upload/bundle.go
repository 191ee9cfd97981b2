package upload

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// A bundle is many small files in one request. Its sender gives it a key, and each file a number. What has
// arrived is remembered by those, so that it is not stored again when the answer was lost.
const (
	// MaxBundleFiles is how many files a bundle has at most.
	MaxBundleFiles = 256
	// maxBundleCacheBytes bounds what is remembered of all bundles: those that were quiet for longest are forgotten. Their
	// files are still found by their bytes, as any that is sent twice.
	maxBundleCacheBytes = 8 << 20
	resultOverheadBytes = 400 // of an answer or an empty bundle, without names
)

// ErrInvalidBundle says that a list of files is none that a bundle can have.
var ErrInvalidBundle = errors.New("upload: no bundle")

// BundleFile is a file of a bundle.
type BundleFile struct {
	Index int    // from 0 to MaxBundleFiles-1
	Size  int64  // at most Small
	Name  string // see Coming
	Store Store
}

// FileResult is what became of a member.
type FileResult struct {
	Result space.WriteResult // without properties
	Err    error

	name string
	size int64
}

type bundleKey struct {
	owner ident.AccountID
	key   string
}

type bundleState struct {
	lock chan struct{} // full while a request works on it

	// Guarded by Uploads.mu.
	storedResults map[int]FileResult
	memoryBytes   int
	refCount      int                // requests that have the turn, or wait for it
	cancelWrites  context.CancelFunc // ends the storing of the last that had it
	lastUsed      time.Time
}

// StoreBundle stores members, whose bytes follow each other in body. It returns the outcomes of these and of all that
// have arrived under the key before, by their numbers. If body breaks off (space.ErrUploadTruncated) or ctx ends, the
// files that came whole are stored all the same, and the next call waits for that.
func (u *Manager) StoreBundle(ctx context.Context, owner ident.AccountID, key string, files []BundleFile, body io.Reader) (map[int]FileResult, error) {
	if key == "" || len(key) > 64 || len(files) > MaxBundleFiles || slices.ContainsFunc(files, BundleFile.isInvalid) {
		return nil, ErrInvalidBundle
	}
	storeCtx, stop := context.WithCancel(context.WithoutCancel(ctx)) // until Close
	b, results, err := u.lockBundle(ctx, bundleKey{owner, key}, stop)
	if err != nil {
		stop()
		return nil, err
	}
	batch := u.NewBatch()
	readErr := batch.addBundleFiles(storeCtx, files, body, results)
	done := make(chan struct{})
	go func() { // ends with the stores, and those with life
		defer close(done)
		batch.Wait()
		stop()
		u.releaseBundle(b, results)
	}()
	select {
	case <-done:
		return results, readErr
	case <-ctx.Done():
		return nil, errors.Join(space.ErrUploadTruncated, ctx.Err())
	}
}

func (m BundleFile) isInvalid() bool {
	return m.Index < 0 || m.Index >= MaxBundleFiles || m.Size < 0 || m.Size > MaxSmallFileSize
}

// addBundleFiles adds those that have no outcome in all, and has theirs noted there.
func (c *Batch) addBundleFiles(ctx context.Context, files []BundleFile, body io.Reader, results map[int]FileResult) error {
	for _, m := range files {
		b := make([]byte, m.Size)
		if _, err := io.ReadFull(body, b); err != nil {
			return errors.Join(space.ErrUploadTruncated, err)
		}
		if previous, ok := results[m.Index]; ok && previous.name == m.Name && previous.size == m.Size {
			continue
		}
		c.addSmallFile(ctx, BatchFile{m.Name, m.Store, func(a space.WriteResult, err error) {
			a.Info.Props = nil
			results[m.Index] = FileResult{a, err, m.Name, m.Size}
		}}, b)
	}
	return nil
}

// lockBundle waits until nobody else works on a bundle, and returns a copy of what has arrived of it. The caller ends with remember.
func (u *Manager) lockBundle(ctx context.Context, k bundleKey, stop context.CancelFunc) (*bundleState, map[int]FileResult, error) {
	b, err := u.retainBundle(k)
	if err != nil {
		return nil, nil, err
	}
	select {
	case b.lock <- struct{}{}:
	case <-ctx.Done():
		err = errors.Join(space.ErrUploadTruncated, ctx.Err())
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if err == nil && u.closed {
		<-b.lock
		err = ErrBusy
	}
	if err != nil {
		b.refCount--
		return nil, nil, err
	}
	b.cancelWrites = stop
	return b, maps.Clone(b.storedResults), nil
}

// retainBundle finds or makes a bundle, and counts one more user of it. ErrBusy when there are too many.
func (u *Manager) retainBundle(k bundleKey) (*bundleState, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	total, ofOwner := 0, 0
	for other, b := range u.bundles {
		if total += b.refCount; other.owner == k.owner {
			ofOwner += b.refCount
		}
	}
	if u.closed || total >= MaxActiveUploads || ofOwner >= MaxActivePerUser {
		return nil, ErrBusy
	}
	if u.bundles[k] == nil {
		u.evictBundles()
		u.bundles[k] = &bundleState{lock: make(chan struct{}, 1), storedResults: map[int]FileResult{}, cancelWrites: func() {}}
	}
	u.bundles[k].refCount++
	return u.bundles[k], nil
}

// releaseBundle ends a turn. A file that was refused may be tried again.
func (u *Manager) releaseBundle(b *bundleState, results map[int]FileResult) {
	u.mu.Lock()
	defer u.mu.Unlock()
	b.storedResults, b.memoryBytes = map[int]FileResult{}, 0
	for n, o := range results {
		if o.Err == nil {
			b.storedResults[n] = o
			b.memoryBytes += resultOverheadBytes + len(o.name) + len(o.Result.Info.Path) + len(o.Result.RequestedPath)
		}
	}
	b.refCount, b.lastUsed = b.refCount-1, u.now()
	<-b.lock
	u.evictBundles()
}

// evictBundles forgets what is old or too much. mu is held.
func (u *Manager) evictBundles() {
	for {
		var oldestKey bundleKey
		var oldest *bundleState
		total := 0
		for k, b := range u.bundles {
			if total += max(b.memoryBytes, maxBundleCacheBytes/maxTrackedUploads); b.refCount == 0 && (oldest == nil || b.lastUsed.Before(oldest.lastUsed)) {
				oldestKey, oldest = k, b
			}
		}
		if oldest == nil || total <= maxBundleCacheBytes && u.now().Sub(oldest.lastUsed) <= resultRetention {
			return
		}
		delete(u.bundles, oldestKey)
	}
}

// BundleResults returns the members of a bundle that have arrived, by their numbers; none of one that is not known.
// It waits for those that are being stored, or for ctx. Nobody changes the map.
func (u *Manager) BundleResults(ctx context.Context, owner ident.AccountID, key string) map[int]FileResult {
	u.mu.Lock()
	b := u.bundles[bundleKey{owner, key}]
	u.mu.Unlock()
	if b == nil {
		return nil
	}
	select {
	case b.lock <- struct{}{}:
		<-b.lock
	case <-ctx.Done():
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	return b.storedResults
}
