package sitesui

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io/fs"

	"redhen/appliance/feature/sharedspace"
	"redhen/appliance/feature/site"
	"redhen/appliance/feature/site/draft"
	"redhen/appliance/feature/site/templates"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/user/filesui"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/catalog"
)

// newBody asks what a site begins with.
type newBody struct {
	Post      string
	Site      *about // that is there, and has nothing in it; else nil
	Hindrance string
	Never     bool // none can be made before a box is updated
	Starters  []templates.Starter
	Drop      dropForm

	Folder, FolderName string             // of the person's own, which the site is to be a copy of
	Made               []filesui.SiteLink // of that folder already
	Pageless           bool               // it has no page
}

func (q *request) newPage() error {
	f := q.FormOf(map[string]string{"folder": q.R.URL.Query().Get("folder")})
	return q.showNew(f)
}

func (q *request) showNew(f *page.Form) error {
	ready := q.Sites.Ready()
	b := newBody{Post: "/sites/new", Never: errors.Is(ready, space.ErrOldBox), Starters: templates.All(), Hindrance: q.hindrance(ready),
		Drop: dropForm{Post: "/sites/drop", Key: cmp.Or(f.Get("key"), rand.Text()), Asks: true}}
	title := q.Say("sites.new")
	if f.Get("folder") != "" {
		own, dir, err := q.ownFolder(f.Values["folder"])
		if err != nil {
			return err
		}
		title, b.Folder, b.FolderName, b.Made = q.Say("sites.folder"), dir.Path, collation.Shown(dir.Name), q.madeOf(own, dir)
		b.Pageless = pageless(q.R.Context(), own, dir)
		if _, typed := f.Values["title"]; !typed {
			f.Values["title"] = sharedspace.FitTitle(dir.Name)
		}
	}
	return q.Show("site-new", page.Page{Title: title, Tab: "files", Form: f, Body: b, Style: style})
}

// pageless reports whether a folder is known to have no page.
func pageless(ctx context.Context, own *space.FS, dir space.Info) bool {
	for range own.Find(ctx, dir.Path, catalog.Query{Endings: []string{".md", ".markdown", ".html", ".htm"}}) {
		return false
	}
	return true
}

// starterPicture sends the picture that a starter has on its first page.
func (q *request) starterPicture() error {
	all, err := templates.Files(q.R.PathValue("starter"), "", q.Words)
	var svg []byte
	if err == nil {
		svg, err = fs.ReadFile(all, "picture.svg")
	}
	if err != nil {
		return space.ErrNotFound
	}
	q.W.Header().Set("Content-Type", "image/svg+xml")
	q.W.Header().Set("Cache-Control", "private, max-age=86400")
	q.W.Write(svg) // else the browser left
	return nil
}

func (q *request) own() (*space.FS, error) {
	return q.Spaces.Space(q.R.Context(), q.Who.Account, q.Who.Name)
}

// ownFolder finds one among the person's own files. All of them together are none.
func (q *request) ownFolder(path string) (own *space.FS, dir space.Info, err error) {
	if own, err = q.own(); err == nil {
		dir, err = own.Stat(q.R.Context(), path)
	}
	if err == nil && (!dir.Dir || dir.Path == "/") {
		err = space.ErrNotFound
	}
	return own, dir, err
}

// madeOf returns the person's sites that are copies of a folder, as far as that is known soon.
func (q *request) madeOf(own *space.FS, dir space.Info) (list []filesui.SiteLink) {
	ctx, end := context.WithTimeout(q.R.Context(), patience)
	defer end()
	all, _ := q.Sites.All() // then making one says what is wrong
	for _, s := range all {
		in, err := q.enter(s.Name)
		if err != nil {
			continue
		}
		state, _ := in.draft.State(ctx) // its own page says what is wrong
		if o := state.Origin; o != nil && o.Space == own.Identity().Shard && o.Node == dir.Node.String() {
			list = append(list, filesui.LinkToSite(s))
		}
	}
	return list
}

// make makes a site of a starter or a folder, and publishes it.
func (q *request) make() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	title, err := sharedspace.CleanTitle(f.Get("title"))
	if err != nil {
		f.Wrong("title", "album.title.wrong", "most", sharedspace.MaxTitle)
		return q.showNew(f)
	}
	src, err := q.source(f, title)
	if err != nil {
		return err
	}
	in, err := q.made(title, f.Get("key"), f.Get("starter")+f.Get("folder"))
	if err != nil {
		if f.Error = q.Say("sites.waits"); q.hindrance(err) == "" {
			f.Error = q.Why(err)
		}
		return q.showNew(f)
	}
	return in.fill(src)
}

// made makes an empty site. The key is that of the form, which makes another site when it is sent with another wish.
func (q *request) made(title, key, of string) (*inside, error) {
	if key != "" {
		key += "\n" + title + "\n" + of
	}
	s, err := q.Sites.Make(q.R.Context(), q.Who.Account, site.Wish{Title: title, Key: key})
	if err != nil {
		return nil, err
	}
	return q.enter(s.Name)
}

// source returns what a form wants a site to begin with.
func (q *request) source(f *page.Form, title string) (draft.Source, error) {
	if f.Get("folder") != "" {
		own, dir, err := q.ownFolder(f.Values["folder"])
		return draft.Folder(own, dir.Path), err
	}
	all, err := templates.Files(f.Get("starter"), title, q.Words)
	if errors.Is(err, fs.ErrNotExist) {
		err = space.ErrNotFound
	}
	return draft.Files(all), err
}

// fill publishes the first files of a site. One that has some stays as it is: the form has come twice.
func (q *inside) fill(src draft.Source) error {
	state, err := q.draft.State(q.R.Context())
	r := draft.Result{Front: true}
	if err == nil && state.Files == 0 {
		r, err = q.draft.Replace(q.R.Context(), src)
	}
	return q.done(err, q.home(), q.home(), q.told("sites.made", r))
}

// showEmpty is the first page of a site whose files have not come.
func (q *inside) showEmpty() error {
	a := q.about()
	return q.Show("site-new", page.Page{Title: a.Title, Tab: "files", Form: q.NewForm(), Style: style, Body: newBody{
		Post: a.URL + "/begin", Site: &a, Hindrance: a.Hindrance, Starters: templates.All(), Drop: dropForm{Post: a.URL + "/drop"}}})
}

func (q *inside) begin() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	src, err := q.source(f, q.site.Title)
	if err != nil {
		return err
	}
	return q.fill(src)
}
