package filesui

import (
	"errors"
	"net/http"
	"net/url"

	"redhen/appliance/files/space"
	"redhen/appliance/files/trash"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/catalog"
)

// removedBody is what can come back.
type removedBody struct {
	Space, Files, Post string
	Lines              []removedLine
	Next               string
	URL, Top           string
	ForGood            bool          // is offered
	OldBoxes           string        // why nothing can be removed for good
	Went               []status.Line // for room, the latest first
}

// wentLines is how many lines of the diary the page repeats.
const wentLines = 5

type removedLine struct {
	line
	Node, At, By string
	Refused      bool
	Lacks        int
}

func (q *request) removedPage() error {
	p, err := q.place()
	if err != nil {
		return err
	}
	gone, next, err := p.fs.Removed(q.R.Context(), q.R.URL.Query().Get("from"), 100)
	if err != nil {
		return err
	}
	body := removedBody{Space: p.space, Files: p.urlOf("/files", "/"), Post: p.urlOf("/files", "/") + "?do=undo", URL: p.urlOf("/removed", "")}
	if body.OldBoxes, err = q.oldBoxes(); err != nil {
		return err
	}
	body.Top, body.ForGood = p.top(), body.OldBoxes == "" && p.cares()
	if p.own() {
		if body.Went, err = q.cfg.Status.RoomMade(q.Who.Account, q.Words, wentLines); err != nil {
			return err
		}
	}
	if next != "" {
		body.Next = "?from=" + url.QueryEscape(next)
	}
	people := q.people()
	for _, g := range gone {
		body.Lines = append(body.Lines, removedLine{line: p.line(g.Info, true), Node: g.Node.String(), At: q.When(g.At), By: people[g.By], Refused: g.Refused, Lacks: g.Lacks})
	}
	return q.Show("removed", page.Page{Title: q.Say("removed.title"), Tab: "files", Body: body, Wide: true})
}

// oldBoxes says whose boxes must be updated before anything is removed for good; empty: nobody's.
func (q *request) oldBoxes() (string, error) {
	names, err := q.OldBoxes(q.Request)
	if len(names) == 0 {
		return "", err
	}
	return q.Say("removed.old", "n", len(names), "boxes", q.Words.List(names)), nil
}

// forGoodBody is the question before something is removed for good.
type forGoodBody struct {
	Names, Text, Frees string
	Places             []stillShown
	Post, Seen, Back   string
	Changed            bool
}

// stillShown is an album or a link, and what can be done about it.
type stillShown struct{ Text, Offer, Key string }

// forGood asks whether one removed thing, or all, shall go for good, and takes the yes.
func (q *request) forGood() error {
	p, err := q.place()
	node := catalog.Root
	if which := q.R.PathValue("which"); err == nil && which != "all" {
		node, err = nodeOf(which)
	}
	if err != nil {
		return err
	}
	ask, err := q.cfg.Trash.Ask(q.R.Context(), q.Who.Account, p.space, node)
	switch {
	case errors.Is(err, space.ErrOldBox):
		q.Redirect(p.urlOf("/removed", "")) // it says whose
	case errors.Is(err, space.ErrNotFound):
		q.Tell(p.urlOf("/removed", ""), page.Note{Text: q.Say("forgood.gone")})
	case err != nil:
		return err
	case q.R.Method == http.MethodPost:
		return p.endForGood(ask)
	default:
		return p.askForGood(ask, false)
	}
	return nil
}

func (p place) endForGood(ask *trash.Question) error {
	f, err := p.Form()
	if err != nil {
		return err
	}
	if f.Get("seen") != ask.Key() {
		return p.askForGood(ask, true)
	}
	if err := p.cfg.Trash.End(p.R.Context(), ask, p.R.PostForm["also"]); err != nil {
		return err
	}
	p.Tell(p.urlOf("/removed", ""), page.Note{Text: p.Say("forgood.done", "n", len(ask.Rows), "name", collation.Shown(ask.Rows[0].Entry.Name))})
	return nil
}

func (p place) askForGood(ask *trash.Question, changed bool) error {
	n, first := len(ask.Rows), ask.Rows[0].Entry
	body := forGoodBody{
		Text: p.Say("forgood.text", "n", n), Frees: p.Say("forgood.frees", "bytes", p.Words.Bytes(ask.Frees)), Places: p.stillShown(ask),
		Post: p.R.URL.EscapedPath(), Seen: ask.Key(), Back: p.urlOf("/removed", ""), Changed: changed,
	}
	if n > 1 {
		body.Names = someNames(p, ask.Rows, func(r catalog.Removed) string { return r.Entry.Name })
	} else if first.IsDir {
		body.Text = p.Say("forgood.text.folder")
	}
	if ask.Frees == 0 {
		body.Frees = p.Say("forgood.frees.nothing")
	} else if len(ask.Albums) > 0 {
		body.Frees = p.Say("forgood.frees.albums", "bytes", p.Words.Bytes(ask.Frees))
	}
	title := p.Say("forgood.title", "n", n, "name", collation.Shown(first.Name))
	if n == 2 {
		title = p.Say("forgood.title.both")
	}
	return p.Show("forgood", page.Page{Title: title, Tab: "files", Body: body})
}

func (p place) stillShown(ask *trash.Question) (list []stillShown) {
	name := func(i space.Info) string { return i.Name }
	for _, a := range ask.Albums {
		if len(a.Mine) > 0 {
			list = append(list, stillShown{p.Say("forgood.album", "album", a.Title, "names", someNames(p, a.Mine, name)), p.Say("forgood.album.out", "album", a.Title), a.Key})
		}
		if len(a.Theirs) > 0 {
			list = append(list, stillShown{Text: p.Say("forgood.album.theirs", "album", a.Title, "names", someNames(p, a.Theirs, name))})
		}
		if a.Unknown {
			list = append(list, stillShown{Text: p.Say("forgood.album.unknown", "album", a.Title)})
		}
	}
	for _, l := range ask.Links {
		if l.To = collation.Shown(l.To); l.Own {
			list = append(list, stillShown{Text: p.Say("forgood.link.own", "name", l.To, "at", p.When(l.Made))})
		} else {
			list = append(list, stillShown{p.Say("forgood.link", "name", l.To, "at", p.When(l.Made)), p.Say("forgood.link.end", "name", l.To), l.Key})
		}
	}
	return list
}

// someNames names the first few of a list, and counts the rest.
func someNames[T any](p place, list []T, name func(T) string) string {
	var names []string
	for _, one := range list[:min(len(list), 5)] {
		names = append(names, name(one))
	}
	return p.Words.Names(names, len(list)-len(names))
}
