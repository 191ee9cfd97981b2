package recoveryui

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// ReviewPath is the page on which keepers review what a stolen box made or knew.
const ReviewPath = "/circle/review"

// reviewItem is one decision on that page. The links of one person are one item.
type reviewItem struct {
	Field, Text, When string
	Revoke            string // what revoking it means; empty if that is done elsewhere
	GonePath          string // for a box
	refs              []circlestate.CredentialRef
}

// reviewItems lists what waits for a keeper's decision, the newest first.
func (p *Pages) reviewItems(q *page.Request) (items []reviewItem) {
	for _, e := range p.Losses.Exposures() {
		if e.Revoked {
			continue
		}
		kind, name := strconv.Itoa(int(e.Ref.Kind)), page.FullName(e.Owner)
		it := reviewItem{Field: fmt.Sprintf("r%s-%s-%x", kind, e.Ref.Account, e.Ref.ID), When: q.When(time.UnixMilli(e.Time))}
		if e.Ref.Kind == circlestate.CredLink {
			it.Field, it.When = "r"+kind+"-"+string(e.Ref.Account), q.Say("review.links.hint", "name", name, "when", it.When)
		}
		i := slices.IndexFunc(items, func(o reviewItem) bool { return o.Field == it.Field })
		if i < 0 {
			i, items = len(items), append(items, it)
		}
		items[i].refs = append(items[i].refs, e.Ref)
		items[i].Text = q.Say("review.item."+kind, "name", name, "login", e.Owner.Name, "title", e.Title, "box", e.Stolen.Name, "n", len(items[i].refs))
		_, keeps := q.Circle.Roster().KeeperKey(e.Owner.ID)
		switch {
		case e.Ref.Kind == circlestate.CredBox:
			items[i].GonePath = "/circle/gone?box=" + url.QueryEscape(string(e.Ref.ID))
		case e.Ref.Kind != circlestate.CredAccount || !keeps: // a keeper's box has to go first
			items[i].Revoke = q.Say("review.revoke."+kind, "n", len(items[i].refs))
		}
	}
	return items
}

func (p *Pages) showReview(q *page.Request, f *page.Form) error {
	if !q.IsKeeper() {
		return q.KeepersOnly()
	}
	return q.Show("review", page.Page{Title: q.Say("review.title"), Tab: "circle", Form: f, Body: p.reviewItems(q)})
}

// review commits the choices of the form. An item without a choice stays on the list.
func (p *Pages) review(q *page.Request) error {
	if !q.IsKeeper() {
		return q.KeepersOnly()
	}
	f, err := q.Form()
	if err != nil {
		return err
	}
	again := func(f *page.Form) error { return p.showReview(q, f) }
	if !f.Needs("password") {
		return again(f)
	}
	var decisions []circlestate.Review
	for _, it := range p.reviewItems(q) {
		for _, ref := range it.refs {
			if choice := f.Get(it.Field); choice == "keep" || choice == "revoke" && it.Revoke != "" {
				decisions = append(decisions, circlestate.Review{Ref: ref, Revoke: choice == "revoke"})
			}
		}
	}
	if err := p.Losses.Review(q.R.Context(), q.Who.Name, f.Get("password"), decisions); err != nil {
		return q.Blamed(f, err, again, "password")
	}
	q.Tell(ReviewPath, page.Note{Text: q.Say("review.done")})
	return nil
}

// Notice is a message on somebody's Home, with a button.
type Notice struct{ Key, Head, Text, Path, Button string }

// TheftNotices tells a keeper that there is something to review, and everybody what a recent theft
// means for their own account.
func (p *Pages) TheftNotices(q *page.Request) (list []Notice) {
	r := q.Circle.Roster()
	var last roster.Box
	for _, b := range r.Boxes() {
		if b.Status == roster.StatusStolen && b.Rev > last.Rev {
			last = b
		}
	}
	if last.ID == "" {
		return nil
	}
	if n := len(p.reviewItems(q)); n > 0 && q.IsKeeper() {
		list = append(list, Notice{"review " + string(last.ID), q.Say("review.title"), q.Say("review.call", "n", n), ReviewPath, q.Say("review.button")})
	}
	if q.Now().Sub(time.UnixMilli(last.Until)) >= status.StolenTold {
		return list
	}
	house, _ := r.House(last.House)
	risk := p.Losses.AtRisk(q.Who.Account, last)
	if text := p.ownExposures(q, risk); text != "" {
		head := q.Say("theft.head", "place", q.Words.Place(last.Name, house.Name))
		list = append(list, Notice{"theft " + string(last.ID), head, text, "/me", q.Say("theft.button")})
	}
	if risk.Links > 0 {
		list = append(list, Notice{"links " + string(last.ID), q.Say("theft.links.head"), q.Say("theft.links", "n", risk.Links), "/links", q.Say("theft.links.button")})
	}
	return list
}

// ownExposures says what was revoked of the reader's, and what they should check.
func (p *Pages) ownExposures(q *page.Request, risk circle.AtRisk) string {
	own := map[circlestate.Credential][]string{}
	for _, e := range slices.DeleteFunc(p.Losses.Exposures(), func(e circle.Exposure) bool { return e.Ref.Account != q.Who.Account }) {
		own[e.Ref.Kind] = append(own[e.Ref.Kind], "“"+e.Title+"”")
	}
	var said []string
	if risk.Password && len(own[circlestate.CredPassword]) == 0 {
		said = append(said, q.Say("theft.own.password"))
	}
	for _, kind := range []circlestate.Credential{circlestate.CredAppPassword, circlestate.CredPassword, circlestate.CredPasskey} {
		if titles := own[kind]; len(titles) > 0 {
			said = append(said, q.Say("theft.own."+strconv.Itoa(int(kind)), "n", len(titles), "titles", q.Words.List(titles)))
		}
	}
	if risk.UnknownOrigin > 0 {
		said = append(said, q.Say("theft.own.unknown"))
	}
	if risk.AppPasswords > 0 {
		said = append(said, q.Say("theft.own.digest"))
	}
	return strings.Join(said, " ")
}
