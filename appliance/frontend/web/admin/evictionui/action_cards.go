package evictionui

import (
	"net/url"
	"slices"

	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// ActionCard is a note on somebody's first page, with the one thing to do.
type ActionCard struct {
	// Key is the same as long as it is the same matter, whatever the language and the day.
	Key, Head, Text, Path, Button string
	// It tells what a fault of this code says of these spaces.
	FaultCode status.FaultCode
	Spaces    []string
}

// ActionCards returns the notes for whoever looks: of what is theirs and lost or under notice, and of last copies at their box.
func ActionCards(q *page.Request, r status.Report) (list []ActionCard) {
	for _, s := range slices.Concat(r.Spaces, r.SplitOffSpaces) {
		if s.Lost && s.Owner == q.User.Account {
			list = append(list, lostSpaceCard(q, s))
		}
	}
	for _, s := range spacesPendingEviction(r, q.User.LoginName) {
		list = addOrMergeCard(list, s, evictionCard(q, r, s))
	}
	for _, s := range r.Spaces {
		if g, ok := evictionAtOwnBox(q, s); ok && s.AllEvicted && !s.HasMember(q.User.LoginName) {
			list = addOrMergeCard(list, s, lastCopyCard(q, s, g))
		}
	}
	for i, c := range list {
		list[i].Head = i18n.Capitalize(q.Translate(c.Head, "spaces", formatSpaceNames(q, r, c.Spaces)))
	}
	return list
}

// addOrMergeCard adds a space to the note that says the same of others, or else adds its own.
func addOrMergeCard(list []ActionCard, s status.Space, c ActionCard) []ActionCard {
	i := slices.IndexFunc(list, func(o ActionCard) bool { return o.Head == c.Head && o.Text == c.Text })
	if i < 0 {
		c.Key = c.Head + " " + s.Name
		i, list = len(list), append(list, c)
	}
	list[i].Spaces = append(list[i].Spaces, s.Name)
	return list
}

// maxListedSpaces is how many spaces a note names.
const maxListedSpaces = 3

// formatSpaceNames calls spaces as whoever looks does.
func formatSpaceNames(q *page.Request, r status.Report, spaces []string) string {
	var list []string
	for _, name := range spaces {
		switch s, _ := r.SpaceByName(name); {
		case name == q.User.LoginName:
			list = append(list, q.Translate("going.yours"))
		case s.PrivateTitleFor(q.User.LoginName) != "":
			list = append(list, q.Translate("going.titled", "title", s.PrivateTitleFor(q.User.LoginName)))
		case !slices.Contains(list, s.Title):
			list = append(list, s.Title)
		}
	}
	if len(list) > maxListedSpaces {
		list = append(list[:maxListedSpaces-1], q.Translator.FormatCount(len(list)-maxListedSpaces+1, "space"))
	}
	return q.Translator.JoinList(list)
}

func lostSpaceCard(q *page.Request, s status.Space) ActionCard {
	return ActionCard{Key: "lost " + s.Name, Head: lostSpaceHeadingKey(s), Text: describeLossCause(q, s), Path: lostSpacePath(s), Button: q.Translate("going.lost.look"),
		FaultCode: status.CodeNoCopyLeft, Spaces: []string{s.Name}}
}

func lostSpacePath(s status.Space) string { return "/lost/" + url.PathEscape(s.Name) }

// lostSpaceHeadingKey is the key of the words that say so.
func lostSpaceHeadingKey(s status.Space) string {
	if len(s.OtherSideHouses) > 0 {
		return "behind.head"
	}
	return "going.lost.head"
}

// describeLossCause says how a space came to be lost.
func describeLossCause(q *page.Request, s status.Space) string {
	if len(s.OtherSideHouses) > 0 {
		return q.Translate("behind.why", "houses", q.Translator.JoinList(s.OtherSideHouses))
	}
	if s.LostToEviction {
		return q.Translate("going.lost.refused")
	}
	return q.Translate("going.lost.gone")
}

func evictionCard(q *page.Request, r status.Report, s status.Space) ActionCard {
	c := ActionCard{Head: "going.head", Path: downloadAllPath, Button: q.Translate("going.download"), FaultCode: status.CodeEvictionPending}
	after := q.Translate("going.then", "n", len(s.StayingHouses), "houses", q.Translator.JoinList(s.StayingHouses))
	if s.AllEvicted {
		c.Head, c.FaultCode, after = "going.head.last", status.CodeLastCopyEvictionPending, q.Translate("going.then.nothing")
	}
	ask := keeperNames(r, s.UnwillingHouses)
	c.Text = status.DescribeEvictions(q.Translator, s.Evictions) + " " + after + " " + q.Translate("going.ask", "n", len(ask), "keepers", q.Translator.JoinList(ask))
	return c
}

// keeperNames names who keeps the boxes of some houses.
func keeperNames(r status.Report, houses []string) (list []string) {
	for _, h := range r.Houses {
		for _, b := range h.Boxes {
			if slices.Contains(houses, h.Name) && !slices.Contains(list, b.Keeper) {
				list = append(list, b.Keeper)
			}
		}
	}
	return list
}

// evictionAtOwnBox returns the copy under notice at a box of whoever looks.
func evictionAtOwnBox(q *page.Request, s status.Space) (status.PendingEviction, bool) {
	for _, g := range s.Evictions {
		if isKeeperOfBox(q, g.Box) {
			return g, true
		}
	}
	return status.PendingEviction{}, false
}

func isKeeperOfBox(q *page.Request, box ident.BoxID) bool {
	b, _ := q.Circle.Roster().Box(box)
	return b.Keeper == q.User.Account
}

func lastCopyCard(q *page.Request, s status.Space, g status.PendingEviction) ActionCard {
	head, text := "going.keeper.head", "going.keeper"
	if len(s.Evictions) > 1 {
		head, text = "going.keeper.among.head", "going.keeper.among"
	}
	c := ActionCard{Head: head, Text: q.Translate(text, "when", g.DescribeDeadline(q.Translator)), Path: "/box", Button: q.Translate("box.title"), FaultCode: status.CodeLastCopyEvictionPending}
	if g.Box != q.BoxID { // only at the box itself can anybody be ticked
		c.Path, c.Button, c.FaultCode = status.FaultsPath, q.Translate("home.do.help"), ""
	}
	return c
}

// DescribeUserEvictions says on "My box" what this box keeps of a person against its keeper's word, or that they wait for a tick; else it is empty.
func DescribeUserEvictions(q *page.Request, r status.Report, user ident.AccountID) (text string) {
	for _, s := range r.Spaces {
		i := slices.IndexFunc(s.Evictions, func(g status.PendingEviction) bool { return g.Box == q.BoxID })
		switch {
		case s.Owner != user:
		case s.Lost && len(s.StayingHouses) == 0 && text == "":
			text = q.Translate("going.box.lost", "spaces", s.Title)
		case i < 0:
		case s.AllEvicted && len(s.Evictions) > 1:
			return q.Translate("going.box.last.among", "spaces", s.Title, "when", s.Evictions[i].DescribeDeadline(q.Translator))
		case s.AllEvicted:
			return q.Translate("going.box.last", "spaces", s.Title, "when", s.Evictions[i].DescribeDeadline(q.Translator))
		case text == "":
			text = q.Translate("going.box", "spaces", s.Title, "when", s.Evictions[i].DescribeDeadline(q.Translator))
		}
	}
	return text
}
