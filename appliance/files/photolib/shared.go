package photolib

import (
	"context"
	"time"

	"redhen/appliance/files/photolib/timeline"
	"redhen/appliance/files/space"
	"redhen/provision/slots"
)

// backgroundLoadTimeout limits how long a timeline goes on loading after its user has stopped
// waiting.
const backgroundLoadTimeout = 5 * time.Minute

// LoadShared returns the part of the space fs that is shared as source. If ctx ends first, the
// timeline goes on loading for a later call: a box without a replica has to fetch every file name.
func (l *Library) LoadShared(ctx context.Context, fs *space.FS, source timeline.Source) (*timeline.Shared, error) {
	c, done := l.acquireSpace(fs)
	if err := slots.Acquire(ctx, c.backgroundLoadSem); err != nil {
		done()
		return nil, err
	}
	var all *Timeline
	loaded := make(chan error, 1)
	go func() {
		defer done()
		defer releaseSem(c.backgroundLoadSem)
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), backgroundLoadTimeout)
		defer cancel()
		loaded <- func() (err error) {
			defer recoverAsError(&err)
			all, _, err = l.refreshTimeline(ctx, c, fs, true)
			return err
		}()
	}()
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case err := <-loaded:
		if err != nil {
			return nil, err
		}
		return all.ShareAs(source), nil
	}
}

// ResolveShared is [timeline.Shared.Resolve] for the current files of the space fs. It returns
// [space.ErrNotFound] for a file that is not shared. A page requests hundreds of thumbnails, so it
// reuses the latest timeline as long as no file has changed.
func (l *Library) ResolveShared(ctx context.Context, fs *space.FS, source timeline.Source, path string) (ph Photo, ownerPath string, err error) {
	root, err := fs.Stat(ctx, "/")
	if err != nil {
		return Photo{}, "", err
	}
	c, done := l.acquireSpace(fs)
	defer done()
	if latest := c.latestTimeline.Load(); latest != nil && latest.IsCurrent(fs, root) {
		if ph, ownerPath, ok := latest.ShareAs(source).Resolve(path); ok {
			return ph, ownerPath, nil
		}
	}
	shared, err := l.LoadShared(ctx, fs, source)
	if err != nil {
		return Photo{}, "", err
	}
	if ph, ownerPath, ok := shared.Resolve(path); ok {
		return ph, ownerPath, nil
	}
	return Photo{}, "", space.ErrNotFound
}
