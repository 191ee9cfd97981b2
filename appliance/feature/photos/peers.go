package photos

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"redhen/appliance/feature/photos/thumbstore"
	"redhen/appliance/feature/photos/thumbsync"
	"redhen/appliance/feature/photos/timeline"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// otherHolders returns the other boxes that have a copy of a space.
func (l *Library) otherHolders(c *spaceState) []ident.BoxID {
	if l.cfg.Circle == nil || l.cfg.Net == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(l.cfg.Circle.Holders(c.id.Shard)), func(b ident.BoxID) bool { return b == l.cfg.Box })
}

// generatorOrder returns the boxes that may make a print, in an order that is the same at each of
// them: the one that took the file, then the others, which share the work by the key.
func (l *Library) generatorOrder(j fileVersion, uploadBox ident.BoxID) []ident.BoxID {
	boxes := l.otherHolders(j.spaceState)
	if j.hasReplica {
		boxes = append(boxes, l.cfg.Box)
	}
	slices.Sort(boxes)
	first := slices.Index(boxes, uploadBox)
	if first >= 0 {
		boxes = slices.Delete(boxes, first, first+1)
	}
	if len(boxes) > 0 {
		n := uint64(j.Key) % uint64(len(boxes))
		boxes = slices.Concat(boxes[n:], boxes[:n])
	}
	if first >= 0 {
		boxes = slices.Insert(boxes, 0, uploadBox)
	}
	return boxes
}

// obtainThumbnail returns a print from the first of its makers that has it or can make it. Somebody
// who waits does not wait for another house to decode what is at this box.
func (l *Library) obtainThumbnail(ctx context.Context, j fileVersion, want thumbsync.Operation) ([]byte, error) {
	if jpeg := l.cachedThumbnail(j); jpeg != nil {
		return jpeg, nil
	}
	file, err := j.openFile(ctx)
	if err != nil {
		return nil, err
	}
	info, isLocal := file.Info(), file.IsLocal()
	file.Close()
	e, _ := j.thumbStore().Get(j.Key)
	undecodable, generators := isUndecodable(e, j.Path, info.Size), l.generatorOrder(j, info.Version.Box)
	if want == thumbsync.OpGenerateUrgently && (undecodable || j.hasReplica && isLocal) {
		quick, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		l.fetchFromHolders(quick, j.spaceState, []timeline.File{j.File}, thumbsync.OpGetThumbnails) // a browser may have drawn it there
		generators = []ident.BoxID{l.cfg.Box}
	} else if want == thumbsync.OpGenerateUrgently && j.hasReplica { // its own turn costs the whole file
		generators = append(slices.DeleteFunc(generators, func(b ident.BoxID) bool { return b == l.cfg.Box }), l.cfg.Box)
	}
	if jpeg := l.cachedThumbnail(j); jpeg != nil {
		return jpeg, nil
	} else if undecodable {
		return nil, ErrNoThumbnail
	}
	return l.tryGenerators(ctx, j, generators, want, info.Size)
}

func (l *Library) tryGenerators(ctx context.Context, j fileVersion, generators []ident.BoxID, want thumbsync.Operation, size int64) (jpeg []byte, err error) {
	err = space.ErrContentUnavailable
	for _, box := range generators {
		if box == l.cfg.Box {
			if jpeg, err = l.generateLocally(ctx, j, want); err == nil || errors.Is(err, ErrNoThumbnail) {
				return jpeg, err
			}
		} else if item, ok := l.requestVersion(ctx, box, j, want); ok {
			if l.storeEntry(j.spaceState, item); item.JPEG != nil {
				return item.JPEG, nil
			} else if isUndecodable(item.Entry, j.Path, size) {
				return nil, ErrNoThumbnail
			}
		}
	}
	return nil, err
}

// requestVersion asks a box about one version.
func (l *Library) requestVersion(ctx context.Context, box ident.BoxID, j fileVersion, want thumbsync.Operation) (item thumbsync.ResponseItem, ok bool) {
	l.sendRequest(ctx, box, thumbsync.Request{Op: want, Space: j.id.Shard, Keys: []thumbstore.Key{j.Key}, Path: j.Path}, func(got thumbsync.ResponseItem) {
		item, ok = got, got.Key == j.Key
	})
	return item, ok
}

// sendRequest reports whether the box answered. One that is away, or of an older release, does not.
func (l *Library) sendRequest(ctx context.Context, box ident.BoxID, call thumbsync.Request, each func(thumbsync.ResponseItem)) bool {
	err := thumbsync.SendRequest(ctx, l.cfg.Net, box, call, each)
	if err != nil {
		l.cfg.Logger.Debug("no prints from a box", "box", box, "err", err)
	}
	return err == nil
}

// fetchFromHolders takes what other boxes have of some files: their entries, or their prints.
func (l *Library) fetchFromHolders(ctx context.Context, c *spaceState, files []timeline.File, want thumbsync.Operation) {
	missing := map[thumbstore.Key]bool{}
	for _, f := range files {
		missing[f.Key] = true
	}
	accept := func(item thumbsync.ResponseItem) {
		if _, known := c.thumbStore().Get(item.Key); !missing[item.Key] || known && item.JPEG == nil {
			return
		}
		if l.storeEntry(c, item); want == thumbsync.OpGetMetadata || item.JPEG != nil {
			delete(missing, item.Key)
		}
	}
	for _, box := range l.otherHolders(c) {
		var keys []thumbstore.Key
		for _, f := range files {
			if missing[f.Key] {
				keys = append(keys, f.Key)
			}
		}
		for batch := range slices.Chunk(keys, thumbsync.MaxKeysPerRequest) {
			if !l.sendRequest(ctx, box, thumbsync.Request{Op: want, Space: c.id.Shard, Keys: batch}, accept) {
				break
			}
		}
	}
}

// broadcastThumbnail gives the other holders a print that a browser drew. One that is away asks when somebody looks for it.
func (l *Library) broadcastThumbnail(ctx context.Context, j fileVersion, jpeg []byte) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	var all sync.WaitGroup
	for _, box := range l.otherHolders(j.spaceState) {
		call := thumbsync.Request{Op: thumbsync.OpStoreThumbnail, Space: j.id.Shard, Keys: []thumbstore.Key{j.Key}, Path: j.Path, JPEG: jpeg}
		all.Go(func() { l.sendRequest(ctx, box, call, func(thumbsync.ResponseItem) {}) })
	}
	all.Wait()
}

// handleRequest answers another box about a space that is held here. It never asks a third one.
func (l *Library) handleRequest(ctx context.Context, call thumbsync.Request, send func(thumbsync.ResponseItem) error) {
	if l.cfg.Circle == nil || !slices.Contains(l.cfg.Circle.Holders(call.Space), l.cfg.Box) {
		return
	}
	fs := l.cfg.Circle.ReadOnlyView(call.Space)
	c, done := l.acquireSpace(fs)
	defer done()
	if call.Op != thumbsync.OpGetMetadata && call.Op != thumbsync.OpGetThumbnails {
		if len(call.Keys) == 1 && c.hasReplica {
			l.handleVersionRequest(ctx, fileVersion{c, timeline.File{Path: call.Path, Key: call.Keys[0]}, fs}, call, send)
		}
		return
	}
	for _, key := range call.Keys {
		item, known := thumbsync.ResponseItem{Key: key}, false
		if call.Op == thumbsync.OpGetThumbnails {
			item.JPEG = c.thumbStore().Thumbnail(key)
		}
		if item.Entry, known = c.thumbStore().Get(key); known && send(item) != nil {
			return
		}
	}
}

// handleVersionRequest says nothing where the bytes of the version are not here: another box has them.
func (l *Library) handleVersionRequest(ctx context.Context, j fileVersion, call thumbsync.Request, send func(thumbsync.ResponseItem) error) {
	e, err := l.loadMetadata(ctx, j)
	if err != nil {
		return
	}
	var jpeg []byte
	switch call.Op {
	case thumbsync.OpGenerate, thumbsync.OpGenerateUrgently:
		if jpeg = l.cachedThumbnail(j); jpeg == nil {
			jpeg, _ = l.generateLocally(ctx, j, call.Op) // the entry tells that there is none
		}
	case thumbsync.OpGenerateFullScreen:
		jpeg, _ = l.obtainFullScreen(ctx, j, l.scheduler.runForeground, false) // the caller tries itself then
	case thumbsync.OpStoreThumbnail:
		if call.JPEG != nil {
			l.storeThumbnail(j, e, call.JPEG)
		}
	default:
		return
	}
	if e, _ = j.thumbStore().Get(j.Key); jpeg != nil && call.Op != thumbsync.OpGenerateFullScreen {
		e.State = thumbstore.StateGenerated // though a full disk has not kept it
	}
	send(thumbsync.ResponseItem{Key: j.Key, Entry: e, JPEG: jpeg})
}
