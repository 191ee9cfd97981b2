package web

import (
	"net/url"
	"slices"

	"redhen/appliance/frontend/web/admin/alertui"
	"redhen/appliance/frontend/web/admin/evictionui"
	"redhen/appliance/frontend/web/admin/mergeui"
	"redhen/appliance/frontend/web/admin/recoveryui"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
)

// actionCard is something that a person has to do, a note of its own on their first page, with one button.
type actionCard struct {
	// Key is the same as long as it is the same matter, whatever the language and the day.
	Key                      string
	Head, Text, Path, Button string
	// faultCode is the kind of fault that it tells better, with a button; empty: none.
	faultCode status.FaultCode
	// faultSpaces are the spaces of which it tells that; none: it tells all.
	faultSpaces []string
}

// cardsAndFaults is all that whoever looks is told, on pages and in their app: what they have to do,
// and the faults that are not said by that.
func (q *request) cardsAndFaults(r status.Report) ([]actionCard, []status.Fault) {
	cards := q.actionCards(r)
	return cards, slices.DeleteFunc(r.VisibleFaultsFor(q.User.LoginName, q.IsKeeper()), func(f status.Fault) bool {
		return slices.ContainsFunc(cards, func(d actionCard) bool { return d.coversFault(f) })
	})
}

func (d actionCard) coversFault(f status.Fault) bool {
	return d.faultCode == f.Code && (d.faultSpaces == nil || !slices.ContainsFunc(f.Spaces, func(name string) bool { return !slices.Contains(d.faultSpaces, name) }))
}

// actionCards lists what whoever looks has to do.
func (q *request) actionCards(r status.Report) (list []actionCard) {
	if list = q.splitCards(); q.isOutOfCircle() {
		return list
	}
	if q.IsKeeper() {
		list = slices.Concat(list, q.joinRequestCards(), q.orphanedAlbumCards(), q.orphanedSiteCards(), q.unconfirmedQuotaCards(r))
	}
	if q.cfg.CircleMerge != nil {
		for _, c := range (&mergeui.Pages{Coordinator: q.cfg.CircleMerge}).ActionCards(q.Request) {
			list = append(list, actionCard{Key: c.Key, Head: c.Head, Text: c.Text, Path: c.Path, Button: c.Button})
		}
	}
	for _, c := range evictionui.ActionCards(q.Request, r) {
		list = append(list, actionCard{Key: c.Key, Head: c.Head, Text: c.Text, Path: c.Path, Button: c.Button, faultCode: c.FaultCode, faultSpaces: c.Spaces})
	}
	for _, p := range r.Petitions {
		if isAskedToSign(p, q.User.Account) {
			list = append(list, q.petitionCard(p))
		}
	}
	for _, n := range (&recoveryui.Pages{Losses: q.cfg.Circle}).TheftCards(q.Request) {
		list = append(list, actionCard{Key: n.Key, Head: i18n.Capitalize(n.Head), Text: n.Text, Path: n.Path, Button: n.Button})
	}
	if d, ok := q.mailErrorCard(); ok {
		list = append(list, d)
	}
	list = append(list, q.handoverCards()...)
	if d, ok := q.lostBoxCard(r); ok {
		list = append(list, d)
	}
	return list
}

// mailErrorCard tells of mail that cannot be sent, or of a mailbox whose password is known outside.
func (q *request) mailErrorCard() (d actionCard, ok bool) {
	if q.cfg.Alerts != nil {
		d.Head, d.Text, ok = alertui.DescribeMailProblem(q.Request, q.cfg.Alerts)
	}
	d.Key, d.Path, d.Button = "mail", alertui.Path, q.Translate("tell.mend")
	return d, ok
}

// joinRequestCards are the boxes that ask to join, or to come home.
func (q *request) joinRequestCards() (list []actionCard) {
	buttonText := q.Translate("home.waiting.link")
	for _, p := range q.cfg.Inviter.PendingJoins() {
		a := p.Application
		list = append(list, actionCard{Key: "joins " + string(p.Box), Path: "/invite/box", Button: buttonText,
			Head: q.Translate("home.waiting"), Text: q.Translate("home.waiting.text", "box", a.BoxName, "house", a.HouseName, "keeper", a.KeeperName)})
	}
	for _, b := range q.cfg.Rejoins.PendingRequests() {
		if b.TooOld {
			continue // nothing to answer yet; the report tells of it
		}
		list = append(list, actionCard{Key: "returns " + string(b.Box), Path: "/circle/home", Button: buttonText, faultCode: status.CodeRejoinRequested,
			Head: q.Translate("returns.head", "box", b.Name), Text: q.Translate("returns.text", "box", b.Name, "house", b.House)})
	}
	return list
}

func isAskedToSign(p status.Petition, who ident.AccountID) bool {
	return slices.ContainsFunc(p.PendingSigners, func(a status.User) bool { return a.ID == who })
}

// petitionCard asks a keeper whether a box is gone, as others said.
func (q *request) petitionCard(p status.Petition) actionCard {
	place := q.Translator.FormatPlace(p.Box, p.House)
	titleKey, textKey := "deed.gone", "deed.gone.said"
	if p.Stolen {
		titleKey, textKey = "deed.stolen", "deed.stolen.said"
	}
	needs := q.Translate("deed.needs", "n", p.SignaturesNeeded)
	if q.lacksSigningKey() {
		needs = q.Translate("signs.not-you", "n", p.SignaturesNeeded)
	}
	text := q.Translate(textKey, "by", q.Translator.JoinList(p.SignedBy), "since", q.FormatTime(p.Since)) + " " + needs
	return actionCard{Key: titleKey + " " + string(p.ID), Head: i18n.Capitalize(q.Translate(titleKey, "place", place)), Text: text,
		Path: "/circle/gone?box=" + url.QueryEscape(string(p.ID)), Button: q.Translate("deed.answer"), faultCode: status.CodePetitionPending}
}

// lostBoxCard tells somebody who kept a box, of which nothing is heard any more, how to get a new one.
func (q *request) lostBoxCard(r status.Report) (d actionCard, ok bool) {
	circle := q.Circle.Roster()
	for _, b := range circle.Boxes() {
		if b.Keeper != q.User.Account {
			continue
		}
		house, _ := circle.House(b.House)
		place := q.Translator.FormatPlace(b.Name, house.Name)
		switch {
		case b.Status == roster.StatusActive && !r.IsBoxOffline(b.ID):
			return d, false // there is one that runs
		case b.Status == roster.StatusActive:
			ok = true
			d = actionCard{Key: "silent " + string(b.ID), Head: q.Translate("deed.silent", "place", place), Text: q.Translate("deed.silent.text")}
		case !ok && (b.Status == roster.StatusLost || b.Status == roster.StatusStolen):
			ok = true
			d = actionCard{Key: "burnt " + string(b.ID), Head: q.Translate("deed.burnt.plain", "place", place), Text: q.Translate("deed.burnt.text")}
			if own, _ := r.SpaceByName(q.User.LoginName); len(own.Houses) > 0 { // a house that answers has all of them
				d.Head = q.Translate("deed.burnt", "place", place)
			}
		}
	}
	d.Head, d.Path, d.Button = i18n.Capitalize(d.Head), "/circle/new", q.Translate("deed.new")
	return d, ok
}
