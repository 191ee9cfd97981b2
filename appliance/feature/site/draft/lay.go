package draft

import (
	"context"
	"crypto/rand"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/manifest"
)

const (
	// staleAfter is longer than a whole site takes over a slow line.
	staleAfter = 12 * time.Hour
	// clearFor is how long a failed step tries to leave nothing behind. What stays goes when it is stale.
	clearFor = 3 * time.Second
)

// Lay makes the draft of a source. A draft that is there is removed, but only when the new one is whole.
func (d Draft) Lay(ctx context.Context, src Source) (Result, error) {
	ctx = site.Working(ctx)
	return d.from(ctx, src, func(b *bundle, r *Result) error { return d.layNext(ctx, b.pages, r) })
}

// Replace publishes a source in the place of all that visitors get. Records and the draft stay.
func (d Draft) Replace(ctx context.Context, src Source) (Result, error) {
	ctx = site.Publishing(ctx)
	return d.from(ctx, src, func(b *bundle, r *Result) error {
		err := d.laid(ctx, b.pages, func(laid tree) error { return d.show(ctx, step{folder: laid}, r) })
		if err == nil && r.Same && b.pages.origin != nil {
			err = d.setProps(ctx, site.Public, map[string][]byte{originProp: b.pages.origin})
		}
		if _, errNext := d.fs.Stat(ctx, site.Next); err == nil && len(b.next.files) > 0 && errors.Is(errNext, space.ErrNotFound) {
			err = d.layNext(ctx, b.next, &Result{})
		}
		return err
	})
}

// from reads a source and brings its records back, before the pages that show them.
func (d Draft) from(ctx context.Context, src Source, use func(*bundle, *Result) error) (r Result, err error) {
	ctx, end := context.WithCancel(ctx) // ends what the source has open
	defer end()
	b, err := src.read(ctx, d.fs)
	if err != nil {
		return r, err
	}
	r.LeftOut, r.Records = b.leftOut, len(below(b.records.files, site.Data[1:]))
	if err = d.fill(ctx, "/", b.records); err == nil {
		err = use(b, &r)
	}
	r.Unveiled = b.unveiled.sorted()
	return r, err
}

func (d Draft) layNext(ctx context.Context, p plan, r *Result) error {
	public, err := d.read(ctx, site.Public)
	if err != nil {
		return err
	}
	return d.laid(ctx, p, func(laid tree) error {
		if err := d.note(ctx, laid, public, false); err != nil {
			return err
		}
		laid.tell(r)
		a, err := d.place(ctx, laid.path, site.Next)
		r.Kept = a.Kept
		return err
	})
}

// plan is what a folder is to have.
type plan struct {
	files  []file
	dirs   []string // may lack those that have files
	origin []byte   // the value of originProp
}

// file is one of a plan.
type file struct {
	name string // from the top, with slashes
	size int64
	// put writes it at a path.
	put func(ctx context.Context, to string) error
}

// copyOf plans a copy of a folder of the site. No byte is copied.
func (d Draft) copyOf(t tree) plan {
	p := plan{dirs: t.dirs, origin: t.top.Props[originProp]}
	for _, name := range t.names() {
		p.files = append(p.files, file{name: name, put: func(ctx context.Context, to string) error {
			_, err := d.fs.Copy(ctx, t.at(name), to, space.CopyOptions{})
			return ignore(err, space.ErrNotFound) // removed meanwhile
		}})
	}
	return p
}

func workPath() string { return site.Work + strings.ToLower(rand.Text()) }

// laid lays a folder where nobody sees it, and has it used when it is whole. What use leaves there is removed.
func (d Draft) laid(ctx context.Context, p plan, use func(tree) error) error {
	at := workPath()
	made, err := d.fs.Mkdir(ctx, at, space.WriteOptions{})
	if err != nil {
		return err
	}
	defer d.clear(ctx, made.Info.Node, site.Public, site.Next)
	var all errgroup.Group
	all.Go(func() error { return d.fill(ctx, at, p) })
	all.Go(func() error { d.sweep(ctx); return nil })
	if p.origin != nil {
		all.Go(func() error { return d.setProps(ctx, at, map[string][]byte{originProp: p.origin}) })
	}
	if err := all.Wait(); err != nil {
		return err
	}
	whole, err := d.read(ctx, at)
	if err != nil {
		return err
	}
	if whole.top.Node != made.Info.Node { // swept, and made again for the later files
		return refuse(space.ErrPrecondition, "site-changed")
	}
	return use(whole)
}

func (d Draft) fill(ctx context.Context, top string, p plan) error {
	dirs := p.dirs
	for _, f := range p.files {
		dirs = append(dirs, path.Dir(f.name))
	}
	if err := d.makeFolders(ctx, top, dirs); err != nil {
		return err
	}
	return each(ctx, p.files, func(ctx context.Context, f file) error { return f.put(ctx, path.Join(top, f.name)) })
}

// clear removes something of ours unless it has got to one of some places, also when the maker has gone or the house is cut off.
func (d Draft) clear(ctx context.Context, node catalog.NodeID, unless ...string) {
	ctx, end := context.WithTimeout(site.Working(context.WithoutCancel(ctx)), clearFor)
	defer end()
	if at, err := d.fs.Locate(ctx, node[:]); err == nil && !slices.Contains(unless, at.Path) {
		_ = d.remove(ctx, at.Path, workPath()) // else sweep does it
	}
}

// remove gives a folder another name first. A removal follows its folder, even to site.Public if that is
// published in the same moment; of two moves only the first is done.
func (d Draft) remove(ctx context.Context, p, as string) error {
	a, err := d.fs.Move(ctx, p, as, space.MoveOptions{Overwrite: true})
	if err == nil {
		_, err = d.fs.Remove(ctx, a.Info.Path, space.WriteOptions{})
	}
	return err
}

// sweep removes what steps have left that broke off, and the bases of drafts that are gone.
func (d Draft) sweep(ctx context.Context) {
	top, _ := d.fs.List(ctx, "/") // what is not swept now is in nobody's way
	inUse := map[string]bool{}
	for _, info := range top {
		inUse[basePath(info)] = !strings.HasPrefix(info.Path, site.Work)
	}
	_ = each(ctx, top, func(ctx context.Context, info space.Info) error {
		if strings.HasPrefix(info.Path, site.Work) && !inUse[info.Path] && time.Since(info.Created) > staleAfter {
			d.clear(ctx, info.Node, site.Public, site.Next)
		}
		return nil
	})
}

// putKept names bytes that are kept.
func putKept(ctx context.Context, fs *space.FS, to string, c manifest.Content, modified time.Time) error {
	opt := space.PutOptions{Exact: true}
	if space.CanKeep(modified) {
		opt.ModTime = modified
	}
	if !strings.HasPrefix(to, site.Work) { // of an export: what the site has by now is newer
		opt.IfNoneMatch = []string{"*"}
		opt.Record = c.Size <= manifest.InlineMax && space.Within(to, site.Data) && !space.Within(to, site.Data+"/files")
	}
	_, err := fs.PutKept(ctx, to, c, opt)
	return ignore(err, space.ErrPrecondition)
}
