package album

import (
	"context"
	"sync"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
)

// CaptionProp is the property in which an import keeps what stood under a photo.
const CaptionProp = "redhen:caption"

// Count tells what became of some files.
type Count struct {
	// New were put in; Same were there already, with their name and their bytes.
	New, Same int
	// Paths has where each new one is, by where it came from.
	Paths map[string]string
}

// Put gives files and folders of one space a name in a folder of another: into an album, or out of
// one into a person's own. It takes the place of nothing, and what is there already is passed over,
// so after an error it can be done again. Dates and captions go along; hearts and what apps noted do not.
func Put(ctx context.Context, to *space.FS, dir string, from *space.FS, paths ...string) (Count, error) {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(space.SideBySide)
	p := &putting{to: to, from: from, group: group, count: Count{Paths: map[string]string{}}}
	var err error
	for i := 0; i < len(paths) && err == nil; i++ {
		var info space.Info
		if info, err = from.Stat(ctx, paths[i]); err == nil {
			err = p.put(ctx, info, dir)
		}
	}
	if first := group.Wait(); first != nil {
		err = first
	}
	return p.count, err
}

type putting struct {
	to, from *space.FS
	group    *errgroup.Group

	mu    sync.Mutex // guards count
	count Count
}

func (p *putting) put(ctx context.Context, info space.Info, dir string) (err error) {
	if isAbout(info.Name) {
		info.Name = "_" + info.Name
	}
	if !info.Dir {
		p.group.Go(func() error { return p.file(ctx, info.Path, space.Join(dir, info.Name)) })
		return ctx.Err()
	}
	if dir, err = p.to.ArriveFolder(ctx, space.Join(dir, info.Name)); err != nil {
		return err
	}
	inside, err := p.from.List(ctx, info.Path)
	for i := 0; i < len(inside) && err == nil; i++ {
		err = p.put(ctx, inside[i], dir)
	}
	return err
}

func (p *putting) file(ctx context.Context, src, dst string) error {
	a, err := p.to.Take(ctx, p.from, src, dst, photometa.Prop, CaptionProp, space.MadeProp)
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case err != nil:
	case a.Same:
		p.count.Same++
	default:
		p.count.New++
		p.count.Paths[src] = a.Info.Path
	}
	return err
}
