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

// others returns the other boxes that have a copy of a space.
func (l *Library) others(c *collection) []ident.BoxID {
	if l.cfg.Circle == nil || l.cfg.Net == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(l.cfg.Circle.Holders(c.id.Shard)), func(b ident.BoxID) bool { return b == l.cfg.Box })
}

// makers returns the boxes that may make a print, in an order that is the same at each of
// them: the one that took the file, then the others, which share the work by the key.
func (l *Library) makers(j job, took ident.BoxID) []ident.BoxID {
	boxes := l.others(j.collection)
	if j.held {
		boxes = append(boxes, l.cfg.Box)
	}
	slices.Sort(boxes)
	first := slices.Index(boxes, took)
	if first >= 0 {
		boxes = slices.Delete(boxes, first, first+1)
	}
	if len(boxes) > 0 {
		n := uint64(j.Key) % uint64(len(boxes))
		boxes = slices.Concat(boxes[n:], boxes[:n])
	}
	if first >= 0 {
		boxes = slices.Insert(boxes, 0, took)
	}
	return boxes
}

// obtain returns a print from the first of its makers that has it or can make it. Somebody
// who waits does not wait for another house to decode what is at this box.
func (l *Library) obtain(ctx context.Context, j job, want thumbsync.Want) ([]byte, error) {
	if jpeg := l.kept(j); jpeg != nil {
		return jpeg, nil
	}
	file, err := j.open(ctx)
	if err != nil {
		return nil, err
	}
	info, near := file.Info(), file.Near()
	file.Close()
	e, _ := j.shelf().Get(j.Key)
	none, makers := hopeless(e, j.Path, info.Size), l.makers(j, info.Version.Box)
	if want == thumbsync.MakeNow && (none || j.held && near) {
		quick, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		l.fetch(quick, j.collection, []timeline.File{j.File}, thumbsync.Prints) // a browser may have drawn it there
		makers = []ident.BoxID{l.cfg.Box}
	} else if want == thumbsync.MakeNow && j.held { // its own turn costs the whole file
		makers = append(slices.DeleteFunc(makers, func(b ident.BoxID) bool { return b == l.cfg.Box }), l.cfg.Box)
	}
	if jpeg := l.kept(j); jpeg != nil {
		return jpeg, nil
	} else if none {
		return nil, ErrNone
	}
	return l.fromMakers(ctx, j, makers, want, info.Size)
}

func (l *Library) fromMakers(ctx context.Context, j job, makers []ident.BoxID, want thumbsync.Want, size int64) (jpeg []byte, err error) {
	err = space.ErrOwed
	for _, box := range makers {
		if box == l.cfg.Box {
			if jpeg, err = l.makeHere(ctx, j, want); err == nil || errors.Is(err, ErrNone) {
				return jpeg, err
			}
		} else if item, ok := l.askAbout(ctx, box, j, want); ok {
			if l.keep(j.collection, item); item.JPEG != nil {
				return item.JPEG, nil
			} else if hopeless(item.Entry, j.Path, size) {
				return nil, ErrNone
			}
		}
	}
	return nil, err
}

// askAbout asks a box about one version.
func (l *Library) askAbout(ctx context.Context, box ident.BoxID, j job, want thumbsync.Want) (item thumbsync.Item, ok bool) {
	l.ask(ctx, box, thumbsync.Call{Want: want, Space: j.id.Shard, Keys: []thumbstore.Key{j.Key}, Path: j.Path}, func(got thumbsync.Item) {
		item, ok = got, got.Key == j.Key
	})
	return item, ok
}

// ask reports whether the box answered. One that is away, or of an older release, does not.
func (l *Library) ask(ctx context.Context, box ident.BoxID, call thumbsync.Call, each func(thumbsync.Item)) bool {
	err := thumbsync.Ask(ctx, l.cfg.Net, box, call, each)
	if err != nil {
		l.cfg.Logger.Debug("no prints from a box", "box", box, "err", err)
	}
	return err == nil
}

// fetch takes what other boxes have of some files: their entries, or their prints.
func (l *Library) fetch(ctx context.Context, c *collection, files []timeline.File, want thumbsync.Want) {
	lacks := map[thumbstore.Key]bool{}
	for _, f := range files {
		lacks[f.Key] = true
	}
	take := func(item thumbsync.Item) {
		if _, known := c.shelf().Get(item.Key); !lacks[item.Key] || known && item.JPEG == nil {
			return
		}
		if l.keep(c, item); want == thumbsync.Facts || item.JPEG != nil {
			delete(lacks, item.Key)
		}
	}
	for _, box := range l.others(c) {
		var keys []thumbstore.Key
		for _, f := range files {
			if lacks[f.Key] {
				keys = append(keys, f.Key)
			}
		}
		for some := range slices.Chunk(keys, thumbsync.MaxKeys) {
			if !l.ask(ctx, box, thumbsync.Call{Want: want, Space: c.id.Shard, Keys: some}, take) {
				break
			}
		}
	}
}

// spread gives the other holders a print that a browser drew. One that is away asks when somebody looks for it.
func (l *Library) spread(ctx context.Context, j job, jpeg []byte) {
	ctx, cancel := context.WithTimeout(ctx, askFor)
	defer cancel()
	var all sync.WaitGroup
	for _, box := range l.others(j.collection) {
		call := thumbsync.Call{Want: thumbsync.Keep, Space: j.id.Shard, Keys: []thumbstore.Key{j.Key}, Path: j.Path, JPEG: jpeg}
		all.Go(func() { l.ask(ctx, box, call, func(thumbsync.Item) {}) })
	}
	all.Wait()
}

// answer answers another box about a space that is held here. It never asks a third one.
func (l *Library) answer(ctx context.Context, call thumbsync.Call, send func(thumbsync.Item) error) {
	if l.cfg.Circle == nil || !slices.Contains(l.cfg.Circle.Holders(call.Space), l.cfg.Box) {
		return
	}
	fs := l.cfg.Circle.View(call.Space)
	c, done := l.use(fs)
	defer done()
	if call.Want != thumbsync.Facts && call.Want != thumbsync.Prints {
		if len(call.Keys) == 1 && c.held {
			l.answerAbout(ctx, job{c, timeline.File{Path: call.Path, Key: call.Keys[0]}, fs}, call, send)
		}
		return
	}
	for _, key := range call.Keys {
		item, known := thumbsync.Item{Key: key}, false
		if call.Want == thumbsync.Prints {
			item.JPEG = c.shelf().JPEG(key)
		}
		if item.Entry, known = c.shelf().Get(key); known && send(item) != nil {
			return
		}
	}
}

// answerAbout says nothing where the bytes of the version are not here: another box has them.
func (l *Library) answerAbout(ctx context.Context, j job, call thumbsync.Call, send func(thumbsync.Item) error) {
	e, err := l.learn(ctx, j)
	if err != nil {
		return
	}
	var jpeg []byte
	switch call.Want {
	case thumbsync.Make, thumbsync.MakeNow:
		if jpeg = l.kept(j); jpeg == nil {
			jpeg, _ = l.makeHere(ctx, j, call.Want) // the entry tells that there is none
		}
	case thumbsync.Screen:
		jpeg, _ = l.screen(ctx, j, l.turns.now, false) // the caller tries itself then
	case thumbsync.Keep:
		if call.JPEG != nil {
			l.keepPrint(j, e, call.JPEG)
		}
	default:
		return
	}
	if e, _ = j.shelf().Get(j.Key); jpeg != nil && call.Want != thumbsync.Screen {
		e.State = thumbstore.Printed // though a full disk has not kept it
	}
	send(thumbsync.Item{Key: j.Key, Entry: e, JPEG: jpeg})
}
