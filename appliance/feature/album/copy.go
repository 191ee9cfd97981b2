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

// CopyResult tells what became of some files.
type CopyResult struct {
	// Copied were put in; Same were there already, with their name and their bytes.
	Copied, Skipped int
	// DestPaths has where each new one is, by where it came from.
	DestPaths map[string]string
}

// CopyFiles gives files and folders of one space a name in a folder of another: into an album, or out of
// one into a person's own. It takes the place of nothing, and what is there already is passed over,
// so after an error it can be done again. Dates and captions go along; hearts and what apps noted do not.
func CopyFiles(ctx context.Context, to *space.FS, dir string, from *space.FS, paths ...string) (CopyResult, error) {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(space.MaxConcurrentWrites)
	p := &copyJob{to: to, from: from, group: group, result: CopyResult{DestPaths: map[string]string{}}}
	var err error
	for i := 0; i < len(paths) && err == nil; i++ {
		var info space.Info
		if info, err = from.Stat(ctx, paths[i]); err == nil {
			err = p.copyEntry(ctx, info, dir)
		}
	}
	if first := group.Wait(); first != nil {
		err = first
	}
	return p.result, err
}

type copyJob struct {
	to, from *space.FS
	group    *errgroup.Group

	mu     sync.Mutex // guards count
	result CopyResult
}

func (p *copyJob) copyEntry(ctx context.Context, info space.Info, dir string) (err error) {
	if isReactionsPath(info.Name) {
		info.Name = "_" + info.Name
	}
	if !info.IsDir {
		p.group.Go(func() error { return p.copyFile(ctx, info.Path, space.Join(dir, info.Name)) })
		return ctx.Err()
	}
	if dir, err = p.to.EnsureFolder(ctx, space.Join(dir, info.Name)); err != nil {
		return err
	}
	children, err := p.from.List(ctx, info.Path)
	for i := 0; i < len(children) && err == nil; i++ {
		err = p.copyEntry(ctx, children[i], dir)
	}
	return err
}

func (p *copyJob) copyFile(ctx context.Context, src, dst string) error {
	a, err := p.to.AddFromSpace(ctx, p.from, src, dst, photometa.TakenAtProp, CaptionProp, space.CreationTimeProp)
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case err != nil:
	case a.AlreadyExisted:
		p.result.Skipped++
	default:
		p.result.Copied++
		p.result.DestPaths[src] = a.Info.Path
	}
	return err
}
