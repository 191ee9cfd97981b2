package filesui

import (
	"context"
	"errors"
	"sync"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/provision/lru"
	"redhen/raftnode/fsm/catalog"
)

const (
	maxCachedFolderSizes = 20_000
	folderSizeWait       = 100 * time.Millisecond // how long a page waits for sizes
	folderSizeTimeout    = 2 * time.Minute        // limit for measuring the folders of one listing
	// A folder that was slow to measure is not measured again for this multiple of the time that it
	// took, so that browsing during a long upload does not keep the box busy.
	folderSizeCooldownFactor = 20
)

// unknownSize is the size of a folder that has not been measured yet.
const unknownSize = -1

// folderSizeCache measures folders in the background. It measures through the user's own view of a
// space and shares nothing between views, so a size never includes what the user cannot see.
type folderSizeCache struct {
	now   func() time.Time
	sizes *lru.Cache[folderKey, folderSize]
	busy  sync.Map // holds each viewKey whose folders are being measured
}

type viewKey struct {
	account   ident.AccountID
	spaceName string
}

type folderKey struct {
	viewKey
	node catalog.NodeID
}

type folderSize struct {
	bytes      int64
	digest     catalog.Digest // of the state that was measured; zero if that is unknown
	freshUntil time.Time      // until then, a change to the folder is ignored
}

// fill sets the Size of the folders among entries. After folderSizeWait it settles for an earlier
// size, or for unknownSize.
func (c *folderSizeCache) fill(p pathRequest, entries []space.Info) {
	view := viewKey{p.UserSession.Account, p.spaceName}
	var outdated []space.Info
	for _, info := range entries {
		if !info.IsDir {
			continue
		}
		if s, ok := c.sizes.Get(folderKey{view, info.NodeID}); !ok || s.digest != info.DirDigest && !c.now().Before(s.freshUntil) {
			outdated = append(outdated, info)
		}
	}
	if len(outdated) > 0 {
		c.measureBriefly(context.WithoutCancel(p.R.Context()), p.fs, view, outdated)
	}
	for i := range entries {
		if !entries[i].IsDir {
			continue
		}
		entries[i].Size = unknownSize
		if s, ok := c.sizes.Get(folderKey{view, entries[i].NodeID}); ok {
			entries[i].Size = s.bytes
		}
	}
}

// measureBriefly starts to measure folders and waits up to folderSizeWait for the result. It does
// nothing while other folders of the view are being measured.
func (c *folderSizeCache) measureBriefly(ctx context.Context, fs *space.FS, view viewKey, folders []space.Info) {
	if _, isBusy := c.busy.LoadOrStore(view, true); isBusy {
		return
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer c.busy.Delete(view)
		c.measure(ctx, fs, view, folders)
	}()
	select {
	case <-done:
	case <-time.After(folderSizeWait):
	}
}

func (c *folderSizeCache) measure(ctx context.Context, fs *space.FS, view viewKey, folders []space.Info) {
	ctx, cancel := context.WithTimeout(ctx, folderSizeTimeout)
	defer cancel()
	for _, info := range folders {
		start, read := c.now(), fs.BeginRead(info)
		bytes, err := fs.Size(ctx, info.Path)
		if errors.Is(err, space.ErrNotFound) {
			continue // the folder, or one inside it, has just been moved
		} else if err != nil {
			return // the next listing tries again
		}
		size := folderSize{bytes: bytes, digest: read.ConfirmedDigest(ctx)}
		if took := c.now().Sub(start); took > folderSizeWait {
			size.freshUntil = c.now().Add(folderSizeCooldownFactor * took)
		}
		c.sizes.Put(folderKey{view, info.NodeID}, size, 1)
	}
}
