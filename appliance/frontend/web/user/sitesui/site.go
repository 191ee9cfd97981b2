package sitesui

import (
	"context"
	"html/template"
	"time"

	"redhen/appliance/feature/site/draft"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/sitehost/access"
	"redhen/raftnode/fsm/circlestate"
)

// patience is how long a page waits for the files of a site, when it has more to show than those.
const patience = 6 * time.Second

// siteBody is the first page of a site.
type siteBody struct {
	about
	Seen, Off, Away string // by whom; at which boxes it is off; why its files cannot be read
	Address, Hint   string // the best one, and where it opens
	QR              template.HTML
	Others          []address
	Kept            string
	Open, Edit      string

	Public   bool
	Nameless *nameless

	App       bool
	Differs   bool
	Look      string
	Published string
	Undo      string // the mark of what can be undone; empty: nothing
	Undone    bool
	Aside     []aside
	Folder    string // of whoever looks, of which it is a copy
	Drop      dropForm
	Saved     string
}

// aside is a version that came in the same moment as another.
type aside struct{ Name, When string }

// open shows makers the page of their site, and leads others to the site itself.
func (q *request) open() error {
	s, err := q.Sites.Named(q.R.PathValue("site"))
	if err == nil && !s.MadeBy(q.Who.Account) && s.Shows(q.Who.Account) {
		q.Redirect(access.Path(s.Name))
		return nil
	}
	return q.within((*inside).sitePage)(q.Request)
}

func (q *inside) sitePage() error {
	ctx, end := context.WithTimeout(q.R.Context(), patience)
	defer end()
	state, err := q.draft.State(ctx)
	if err == nil && state.Files == 0 && !state.Drafted && !state.CanUndo && len(state.Aside) == 0 {
		return q.showEmpty()
	}
	b := siteBody{
		about: q.about(), Seen: q.Say(audiences()[q.site.Audience].now), Off: q.switchedOff(), Kept: q.Files.Kept(q.Request, q.site.Name),
		Open: access.Path(q.site.Name), Public: q.site.Audience == circlestate.ForEverybody, Nameless: q.nameless(), Drop: dropForm{Post: q.home() + "/drop"}, Saved: q.justSaved(),
	}
	if err != nil {
		b.Away = q.Why(err)
	} else {
		q.tellState(ctx, state, &b)
	}
	all := q.addresses()
	b.Address, b.Hint = all[0].URL, all[0].hint
	if len(all) > 1 {
		b.Others = all
	}
	b.QR = qrOf(b.Address)
	return q.show("site", "", nil, b)
}

// tellState adds what follows from the files.
func (q *inside) tellState(ctx context.Context, state draft.State, b *siteBody) {
	b.Differs, b.Undone, b.Look, b.Edit = state.Differs, state.Undone, access.DraftPath(q.site.Name), q.editFront(ctx)
	b.App = q.isApp(ctx)
	if b.App {
		b.Open, b.Edit = access.KnownPath(q.site.Name), "" // what it shows is entered in it
	}
	if state.CanUndo && !state.WasEmpty && !(state.Undone && state.Differs) { // then it is "Publish" that goes forth again
		b.Undo = state.Mark
	}
	if !state.Published.IsZero() {
		said := "sites.published.by"
		if state.Undone {
			said = "sites.undone.by"
		}
		b.Published = q.Say(said, "name", q.names()[state.By], "when", q.When(state.Published))
	}
	for _, info := range state.Aside {
		b.Aside = append(b.Aside, aside{info.Name, q.When(info.Created)})
	}
	if _, dir, err := q.origin(ctx, state); err == nil {
		b.Folder = dir.Name
	}
}

// origin returns the folder that the site is a copy of, if that is among the files of whoever asks.
func (q *inside) origin(ctx context.Context, state draft.State) (own *space.FS, dir space.Info, err error) {
	if own, err = q.own(); err != nil {
		return nil, dir, err
	}
	if state.Origin == nil || state.Origin.Space != own.Identity().Shard {
		return nil, dir, space.ErrNotFound
	}
	if dir, err = state.Origin.In(ctx, own); err == nil && dir.Path == "/" {
		err = space.ErrNotFound
	}
	return own, dir, err
}

// step does what a button on the first page asks for.
func (q *inside) step() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	ctx, home := q.R.Context(), q.home()
	switch f.Get("what") {
	case "publish":
		return q.published(q.draft.Publish(ctx))
	case "again":
		return q.published(q.copyAgain())
	case "undo":
		r, err := q.draft.TakeBack(ctx, f.Get("seen"))
		if r.Drafted {
			return q.done(err, home, home, q.told("sites.undone.draft", r))
		}
		return q.done(err, home, home, q.undoable(q.told("sites.undone", r), "sites.redo"))
	case "discard":
		return q.done(q.draft.Discard(ctx), home, home, page.Note{Text: q.Say("sites.discarded"), Lines: []string{q.Say("sites.discarded.where")}})
	case "resume":
		return q.done(q.draft.Resume(ctx, f.Get("which")), home, home, page.Note{Text: q.Say("sites.aside.done")})
	}
	return space.ErrNotFound
}

func (q *inside) copyAgain() (draft.Result, error) {
	ctx := q.R.Context()
	state, err := q.draft.State(ctx)
	if err != nil {
		return draft.Result{}, err
	}
	own, dir, err := q.origin(ctx, state)
	if err != nil {
		return draft.Result{}, err
	}
	return q.draft.Replace(ctx, draft.Folder(own, dir.Path))
}

// published leads to the first page, which says how publishing went.
func (q *inside) published(r draft.Result, err error) error {
	n := q.told("sites.published", r)
	if err == nil && !r.Same {
		n = q.undoable(n, "undo")
	}
	return q.done(err, q.home(), q.home(), n)
}

// undoable gives a note a button for the version before, if there is one.
func (q *inside) undoable(n page.Note, label string) page.Note {
	ctx, end := context.WithTimeout(q.R.Context(), patience)
	defer end()
	if state, err := q.draft.State(ctx); err == nil && state.CanUndo && !state.WasEmpty {
		n.UndoBy(q.home(), q.Say(label), "what", "undo", "seen", state.Mark)
	}
	return n
}

// named is how many files a note names.
const named = 5

// told says that something was published, and what else there is to know of it.
func (q *inside) told(key string, r draft.Result) page.Note {
	n := page.Note{Text: q.Say(key)}
	for _, some := range []struct {
		key   string
		names []string
	}{{"sites.left-out", r.LeftOut}, {"sites.unveiled", r.Unveiled}, {"sites.carried", r.Carried}, {"sites.replaced", r.Replaced}} {
		if first := some.names[:min(len(some.names), named)]; len(first) > 0 {
			n.Lines = append(n.Lines, q.Say(some.key, "names", q.Words.Names(first, len(some.names)-len(first))))
		}
	}
	if r.Records > 0 {
		n.Lines = append(n.Lines, q.Say("sites.records"))
	}
	if !r.Front {
		n.Lines = append(n.Lines, q.Say("sites.frontless"))
	}
	return n
}
