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

// guests is what a box has in memory of all that guests send.
type guests struct {
	uploads *upload.Uploads
	naming  chan struct{} // full while a file gets its name

	mu      sync.Mutex // guards what follows
	folders map[Hash]*folder
	came    map[Hash]*came
}

func newGuests() *guests {
	return &guests{uploads: upload.New(nil), naming: make(chan struct{}, 1), folders: map[Hash]*folder{}, came: map[Hash]*came{}}
}

func (g *guests) turn(ctx context.Context) (done func(), err error) {
	select {
	case g.naming <- struct{}{}:
		return func() { <-g.naming }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// folder is what the guests of one link have in a folder. It does not change.
type folder struct {
	digest catalog.Digest
	files  []sent
	below  map[string]*folder // by path
}

type sent struct {
	path, mark string
	size       int64
}

func (f *folder) each(fn func(sent)) {
	for _, s := range f.files {
		fn(s)
	}
	for _, sub := range f.below {
		sub.each(fn)
	}
}

// maxRemembered bounds the links whose files are.
const maxRemembered = 32

// sent returns what the album has of this link's guests, wherever the host has moved it. It lists only folders that have changed.
func (v *Visit) sent(ctx context.Context) (*folder, error) {
	g := v.links.guests
	top, err := v.files.Stat(ctx, "/")
	if err != nil {
		return nil, err
	}
	g.mu.Lock()
	old := g.folders[v.Hash]
	g.mu.Unlock()
	f, err := v.read(ctx, top, old)
	if err != nil {
		return nil, err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if old == nil && len(g.folders) >= maxRemembered {
		clear(g.folders)
	}
	g.folders[v.Hash] = f
	return f, nil
}

func (v *Visit) read(ctx context.Context, dir space.Info, old *folder) (*folder, error) {
	if old == nil {
		old = &folder{}
	} else if old.digest == dir.Digest && dir.Digest != (catalog.Digest{}) {
		return old, nil
	}
	list, err := v.files.List(ctx, dir.Path)
	f, link := &folder{digest: dir.Digest, below: map[string]*folder{}}, v.linkMark()
	for _, info := range list {
		if mark := string(info.Props[guestProp]); !info.Dir && strings.HasPrefix(mark, link) {
			f.files = append(f.files, sent{info.Path, mark, info.Size})
		} else if info.Dir && err == nil {
			f.below[info.Path], err = v.read(ctx, info, old.below[info.Path])
		}
	}
	return f, err
}

// Own returns the paths of what the guest has sent.
func (v *Visit) Own(ctx context.Context) (paths []string, err error) {
	if !v.Send || v.Guest.ID == "" {
		return nil, nil
	}
	all, err := v.sent(ctx)
	if mark := v.mark(); err == nil {
		all.each(func(s sent) {
			if s.mark == mark && v.Within(s.path) {
				paths = append(paths, s.path)
			}
		})
	}
	return paths, err
}

// allows returns ErrEnough unless the link takes one more file of a size.
func (v *Visit) allows(ctx context.Context, size int64) error {
	all, err := v.sent(ctx)
	if err != nil {
		return err
	}
	files, left := 0, int64(MaxBytes)
	all.each(func(s sent) { files, left = files+1, left-s.size })
	if files >= MaxFiles || size > left {
		return ErrEnough
	}
	return nil
}

// came counts all bytes that came by a link within a week: also those that never became a file lie on the disk for so long.
type came struct {
	since time.Time
	bytes int64
}

const (
	cameWithin = 7 * 24 * time.Hour
	maxCame    = MaxBytes * 3 / 2
)

// count reports whether so many more may come.
func (g *guests) count(link Hash, n int) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	maps.DeleteFunc(g.came, func(_ Hash, c *came) bool { return time.Since(c.since) > cameWithin })
	if g.came[link] == nil {
		g.came[link] = &came{since: time.Now()}
	}
	g.came[link].bytes += int64(n)
	return g.came[link].bytes <= maxCame
}

// counted returns a body that ends with ErrEnough.
func (v *Visit) counted(body io.Reader) io.Reader { return countedBody{body, v} }

type countedBody struct {
	body  io.Reader
	visit *Visit
}

// Read reads and counts.
func (c countedBody) Read(b []byte) (int, error) {
	n, err := c.body.Read(b)
	if !c.visit.links.guests.count(c.visit.Hash, n) {
		return 0, ErrEnough
	}
	return n, err
}
