package albumsui

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"redhen/appliance/feature/album"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/user/filesui"
	"redhen/provision/ident"
)

const (
	// waitFor is how long a page waits for files to be put in; then that goes on without it.
	waitFor = 4 * time.Second
	// toldFor is how long pages tell of one that went wrong after that.
	toldFor = time.Hour
	// maxErrands is how many of them one person may have under way.
	maxErrands = 8
)

// errand is the putting of files into an album, or out of one.
type errand struct {
	page.Errand[album.Count]
	by          ident.AccountID
	name, title string // of the album; no name: of several
	begun       time.Time
}

// errands are those that are under way, or went wrong when nobody waited any more.
type errands struct {
	mu   sync.Mutex // guards list
	list []*errand
}

// add takes one, unless its person has too many. It takes the place of those about the same album that went wrong.
func (all *errands) add(e *errand) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	running := 0
	all.list = slices.DeleteFunc(all.list, func(old *errand) bool {
		d, _ := old.Look()
		if d.Running && old.by == e.by {
			running++
		}
		return d.Begun && !d.Running && (d.Err == nil || e.begun.Sub(old.begun) > toldFor || old.by == e.by && old.name == e.name)
	})
	if running < maxErrands {
		all.list = append(all.list, e)
	}
	return running < maxErrands
}

func (all *errands) drop(e *errand) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.list = slices.DeleteFunc(all.list, func(old *errand) bool { return old == e })
}

// notes tells of those of whoever asks: about one album, or about all.
func (all *errands) notes(q *page.Request, name string) (notes []page.Note) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, e := range all.list {
		switch d, _ := e.Look(); {
		case e.by != q.Who.Account || name != "" && e.name != name:
		case d.Running:
			notes = append(notes, page.Note{Text: q.Say("album.putting", "title", e.title)})
		case d.Err != nil && q.Ran().Sub(e.begun) < toldFor:
			notes = append(notes, broke(q, e.title, d.Err))
		}
	}
	return notes
}

func broke(q *page.Request, title string, why error) page.Note {
	t := space.ExplainIn(q.Words, why)
	return page.Note{Bad: true, Text: q.Say("album.broke", "title", title), Lines: []string{t.What + " " + t.Do, q.Say("album.broke.again")}}
}

// carry has work done, which goes on when the browser leaves. If it ends soon, the person is led to
// next with its note; else to a page that tells how it goes on.
func (q *request) carry(a album.Album, work func(context.Context) (album.Count, error), next string, note func(album.Count) page.Note) error {
	e := &errand{by: q.Who.Account, name: a.Name, title: a.Title, begun: q.Ran()}
	if !q.errands.add(e) {
		return space.ErrBusy
	}
	begun := e.Begin(q.Request, album.Count{}, func(ctx context.Context, tell func(func(*album.Count))) error {
		count, err := work(ctx)
		count.Paths = nil // they may be many
		tell(func(c *album.Count) { *c = count })
		return err
	})
	late := time.NewTimer(waitFor)
	defer late.Stop()
	d, changed := e.Look()
	for ; d.Running; d, changed = e.Look() {
		select {
		case <-changed:
		case <-late.C:
			q.Redirect(either(a.Name == "", "/albums", "/albums/"+a.Name))
			return nil
		}
	}
	q.errands.drop(e)
	switch {
	case !begun:
		return context.Canceled
	case d.Err != nil:
		q.Tell(next, broke(q.Request, a.Title, d.Err))
	default:
		q.Tell(next, note(d.State))
	}
	return nil
}

// put is album.Put, and the prints go along: some at a time, so that the first are seen while the rest come.
func (p *Pages) put(ctx context.Context, to *space.FS, dir string, from *space.FS, paths []string) (all album.Count, _ error) {
	for some := range slices.Chunk(paths, 64) {
		count, err := album.Put(ctx, to, dir, from, some...)
		for src, dst := range count.Paths {
			p.gallery.Library.Pass(ctx, from, src, to, dst)
		}
		if all.New, all.Same = all.New+count.New, all.Same+count.Same; err != nil {
			return all, err
		}
	}
	return all, nil
}

// putIn puts what was chosen into the album, which may just have been made for it.
func (a *inside) putIn(c choice, made bool) error {
	if a.fs.ReadOnly() {
		return space.ErrReadOnly
	}
	p, to := a.Pages, a.fs
	work := func(ctx context.Context) (album.Count, error) { return p.put(ctx, to, "/", c.fs, c.paths) }
	return a.carry(a.Album, work, filesui.LinkTo(a.Album).URL, func(count album.Count) page.Note {
		switch {
		case made && len(a.People) > 1:
			return page.Note{Text: a.Say("album.made.shown", "title", a.Title)}
		case made:
			return page.Note{Text: a.Say("album.made", "title", a.Title)}
		case count.New == 0:
			return page.Note{Text: a.Say("album.put.same", "title", a.Title)}
		}
		return page.Note{Text: a.Say("album.put", "title", a.Title)}
	})
}

// keep puts what was chosen in an album, or "all" of it, among the person's own files.
func (q *request) keep() error {
	c, err := q.chosen()
	if err != nil {
		return err
	}
	a, err := q.enter(c.space)
	if err != nil {
		return err
	}
	back := page.LocalPath(cmp.Or(c.form.Get("back"), filesui.LinkTo(a.Album).URL))
	if q.R.Form.Has("all") || slices.Contains(c.paths, "/") {
		c.paths = []string{"/"}
		if c.paths, _, err = q.oneFolder(c); err != nil {
			return err
		}
	}
	if len(c.paths) == 0 {
		q.Tell(back, page.Note{Bad: true, Text: q.Say("several.none")})
		return nil
	}
	own, err := q.own()
	if err != nil {
		return err
	}
	dir, err := own.ArriveFolder(q.R.Context(), either(a.Listed, "/", "/Photos/")+a.Folder)
	if err != nil {
		return err
	}
	p := q.Pages
	work := func(ctx context.Context) (album.Count, error) { return p.put(ctx, own, dir, c.fs, c.paths) }
	return q.carry(a.Album, work, back, func(count album.Count) page.Note {
		n := page.Note{Text: q.Say(either(count.New > 0, "album.kept", "album.kept.same"), "folder", dir[1:])}
		n.Link, n.LinkText = escaped("/files/"+q.Who.Name+dir), q.Say("album.kept.look")
		return n
	})
}
