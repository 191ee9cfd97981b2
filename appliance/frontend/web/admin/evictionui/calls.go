package evictionui

import (
	"net/url"
	"slices"

	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// Call is a note on somebody's first page, with the one thing to do.
type Call struct {
	// Key is the same as long as it is the same matter, whatever the language and the day.
	Key, Head, Text, Path, Button string
	// It tells what a fault of this code says of these spaces.
	Says   status.Code
	Spaces []string
}

// Calls returns the notes for whoever looks: of what is theirs and lost or under notice, and of last copies at their box.
func Calls(q *page.Request, r status.Report) (list []Call) {
	for _, s := range slices.Concat(r.Spaces, r.Behind) {
		if s.Lost && s.Owner == q.Who.Account {
			list = append(list, lostCall(q, s))
		}
	}
	for _, s := range underNotice(r, q.Who.Name) {
		list = join(list, s, noticeCall(q, r, s))
	}
	for _, s := range r.Spaces {
		if g, ok := atOwnBox(q, s); ok && s.Ending && !s.Concerns(q.Who.Name) {
			list = join(list, s, keeperCall(q, s, g))
		}
	}
	for i, c := range list {
		list[i].Head = i18n.Capital(q.Say(c.Head, "spaces", names(q, r, c.Spaces)))
	}
	return list
}

// join adds a space to the note that says the same of others, or else adds its own.
func join(list []Call, s status.Space, c Call) []Call {
	i := slices.IndexFunc(list, func(o Call) bool { return o.Head == c.Head && o.Text == c.Text })
	if i < 0 {
		c.Key = c.Head + " " + s.Name
		i, list = len(list), append(list, c)
	}
	list[i].Spaces = append(list[i].Spaces, s.Name)
	return list
}

// mostNamed is how many spaces a note names.
const mostNamed = 3

// names calls spaces as whoever looks does.
func names(q *page.Request, r status.Report, spaces []string) string {
	var list []string
	for _, name := range spaces {
		switch s, _ := r.Space(name); {
		case name == q.Who.Name:
			list = append(list, q.Say("going.yours"))
		case s.Called(q.Who.Name) != "":
			list = append(list, q.Say("going.titled", "title", s.Called(q.Who.Name)))
		case !slices.Contains(list, s.Title):
			list = append(list, s.Title)
		}
	}
	if len(list) > mostNamed {
		list = append(list[:mostNamed-1], q.Words.Count(len(list)-mostNamed+1, "space"))
	}
	return q.Words.List(list)
}

func lostCall(q *page.Request, s status.Space) Call {
	return Call{Key: "lost " + s.Name, Head: lostHead(s), Text: why(q, s), Path: lostPath(s), Button: q.Say("going.lost.look"),
		Says: status.CodeNoCopy, Spaces: []string{s.Name}}
}

func lostPath(s status.Space) string { return "/lost/" + url.PathEscape(s.Name) }

// lostHead is the key of the words that say so.
func lostHead(s status.Space) string {
	if len(s.With) > 0 {
		return "behind.head"
	}
	return "going.lost.head"
}

// why says how a space came to be lost.
func why(q *page.Request, s status.Space) string {
	if len(s.With) > 0 {
		return q.Say("behind.why", "houses", q.Words.List(s.With))
	}
	if s.GivenUp {
		return q.Say("going.lost.refused")
	}
	return q.Say("going.lost.gone")
}

func noticeCall(q *page.Request, r status.Report, s status.Space) Call {
	c := Call{Head: "going.head", Path: zipPath, Button: q.Say("going.download"), Says: status.CodeNotice}
	after := q.Say("going.then", "n", len(s.Staying), "houses", q.Words.List(s.Staying))
	if s.Ending {
		c.Head, c.Says, after = "going.head.last", status.CodeLastNotice, q.Say("going.then.nothing")
	}
	ask := keepers(r, s.Unwilling)
	c.Text = status.GoingWords(q.Words, s.Going) + " " + after + " " + q.Say("going.ask", "n", len(ask), "keepers", q.Words.List(ask))
	return c
}

// keepers names who keeps the boxes of some houses.
func keepers(r status.Report, houses []string) (list []string) {
	for _, h := range r.Houses {
		for _, b := range h.Boxes {
			if slices.Contains(houses, h.Name) && !slices.Contains(list, b.Keeper) {
				list = append(list, b.Keeper)
			}
		}
	}
	return list
}

// atOwnBox returns the copy under notice at a box of whoever looks.
func atOwnBox(q *page.Request, s status.Space) (status.Going, bool) {
	for _, g := range s.Going {
		if keeps(q, g.Box) {
			return g, true
		}
	}
	return status.Going{}, false
}

func keeps(q *page.Request, box ident.BoxID) bool {
	b, _ := q.Circle.Roster().Box(box)
	return b.Keeper == q.Who.Account
}

func keeperCall(q *page.Request, s status.Space, g status.Going) Call {
	head, text := "going.keeper.head", "going.keeper"
	if len(s.Going) > 1 {
		head, text = "going.keeper.among.head", "going.keeper.among"
	}
	c := Call{Head: head, Text: q.Say(text, "when", g.When(q.Words)), Path: "/box", Button: q.Say("box.title"), Says: status.CodeLastNotice}
	if g.Box != q.Box { // only at the box itself can anybody be ticked
		c.Path, c.Button, c.Says = status.FaultsPath, q.Say("home.do.help"), ""
	}
	return c
}

// Beside says on "My box" what this box keeps of a person against its keeper's word, or that they wait for a tick; else it is empty.
func Beside(q *page.Request, r status.Report, who ident.AccountID) (text string) {
	for _, s := range r.Spaces {
		i := slices.IndexFunc(s.Going, func(g status.Going) bool { return g.Box == q.Box })
		switch {
		case s.Owner != who:
		case s.Lost && len(s.Staying) == 0 && text == "":
			text = q.Say("going.box.lost", "spaces", s.Title)
		case i < 0:
		case s.Ending && len(s.Going) > 1:
			return q.Say("going.box.last.among", "spaces", s.Title, "when", s.Going[i].When(q.Words))
		case s.Ending:
			return q.Say("going.box.last", "spaces", s.Title, "when", s.Going[i].When(q.Words))
		case text == "":
			text = q.Say("going.box", "spaces", s.Title, "when", s.Going[i].When(q.Words))
		}
	}
	return text
}
