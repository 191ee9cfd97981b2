package web

import (
	"net/url"
	"slices"

	"redhen/appliance/frontend/web/admin/alertui"
	"redhen/appliance/frontend/web/admin/evictionui"
	"redhen/appliance/frontend/web/admin/recoveryui"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
)

// actionCard is a task that needs a user's attention. The home page shows each one as a card with
// one button.
type actionCard struct {
	// Key identifies the issue that the card is about. It does not depend on the language or the
	// date.
	Key                                    string
	Heading, Text, ButtonPath, ButtonLabel string
	// replacedFaultCode is the kind of fault in the status report that is hidden while this card is
	// shown, because the card explains the problem better and has a button. It is empty if the card
	// hides no fault.
	replacedFaultCode status.FaultCode
	// replacedFaultSpaces lists the spaces for which this card is shown in place of the status
	// report's fault with replacedFaultCode. If it is nil, the card replaces that fault for all
	// spaces.
	replacedFaultSpaces []string
}

// cardsAndFaults returns everything that is reported to the current user, both on pages and in
// their app. The action cards are the tasks shown on the home page. The faults are those problems
// in the status report r that no card already covers.
func (q *request) cardsAndFaults(r status.Report) ([]actionCard, []status.Fault) {
	cards := q.actionCards(r)
	return cards, slices.DeleteFunc(r.VisibleFaultsFor(q.UserSession.LoginName, q.IsKeeper()), func(f status.Fault) bool {
		return slices.ContainsFunc(cards, func(d actionCard) bool { return d.coversFault(f) })
	})
}

// coversFault reports whether the card already tells the user about the fault f, so that f need not
// be shown separately.
func (c actionCard) coversFault(f status.Fault) bool {
	return c.replacedFaultCode == f.Code && (c.replacedFaultSpaces == nil || !slices.ContainsFunc(f.AffectedSpaces, func(name string) bool { return !slices.Contains(c.replacedFaultSpaces, name) }))
}

// actionCards returns the tasks that need the current user's attention, which the home page shows
// as cards.
func (q *request) actionCards(r status.Report) (list []actionCard) {
	if list = q.circleSplitCards(); q.isOutOfCircle() {
		return list
	}
	for _, c := range q.features.RecoveryPages.TheftCards(q.Request) {
		list = append(list, actionCard{Key: c.Key, Heading: i18n.Capitalize(c.Heading), Text: c.Text, ButtonPath: c.ButtonPath, ButtonLabel: c.ButtonLabel})
	}
	list = append(list, q.exposedAccessKeyCards()...)
	for _, c := range q.features.EncryptionPages.ActionCards(q.Request) {
		list = append(list, actionCard{Key: c.Key, Heading: c.Heading, Text: c.Text, ButtonPath: c.ButtonPath, ButtonLabel: c.ButtonLabel, replacedFaultCode: status.CodeUnlockApproval})
	}
	for _, c := range q.features.FilePages.BurstCards(q.Request) {
		list = append(list, actionCard{Key: c.Key, Heading: c.Heading, Text: c.Text, ButtonPath: c.ButtonPath, ButtonLabel: c.ButtonLabel})
	}
	if list = append(list, q.conflictCards()...); q.IsKeeper() {
		list = slices.Concat(list, q.joinRequestCards(), q.orphanedAlbumCards(), q.orphanedSiteCards(), q.orphanedBucketCards(), q.unconfirmedQuotaCards(r))
	}
	if q.features.MergePages != nil {
		for _, c := range q.features.MergePages.ActionCards(q.Request) {
			list = append(list, actionCard{Key: c.Key, Heading: c.Heading, Text: c.Text, ButtonPath: c.ButtonPath, ButtonLabel: c.ButtonLabel})
		}
	}
	for _, c := range evictionui.ActionCards(q.Request, r) {
		list = append(list, actionCard{Key: c.IssueKey, Heading: c.Heading, Text: c.Text, ButtonPath: c.ButtonPath, ButtonLabel: c.ButtonLabel, replacedFaultCode: c.ReplacedFaultCode, replacedFaultSpaces: c.SpaceNames})
	}
	for _, p := range r.RemovalPetitions {
		if isAskedToSign(p, q.UserSession.Account) {
			list = append(list, q.confirmBoxLossCard(p))
		}
	}
	for _, n := range q.features.RecoveryPages.ReplacementCards(q.Request, r) {
		list = append(list, actionCard{Key: n.Key, Heading: i18n.Capitalize(n.Heading), Text: n.Text, ButtonPath: n.ButtonPath, ButtonLabel: n.ButtonLabel})
	}
	if d, ok := q.mailErrorCard(); ok {
		list = append(list, d)
	}
	list = slices.Concat(list, q.handoverCards(), q.formerNameCards())
	if d, ok := q.lostBoxCard(r); ok {
		list = append(list, d)
	}
	return list
}

// mailErrorCard returns a card for the home page if alert emails cannot be sent, or if the password
// of the sending mailbox is known outside the circle.
func (q *request) mailErrorCard() (d actionCard, ok bool) {
	if q.features.AlertPages != nil {
		d.Heading, d.Text, ok = alertui.DescribeMailProblem(q.Request, q.features.AlertPages.Notifier)
	}
	d.Key, d.ButtonPath, d.ButtonLabel = "mail", alertui.Path, q.Translate("tell.mend")
	return d, ok
}

// joinRequestCards returns a card for each box that asks to join or to rejoin the circle.
func (q *request) joinRequestCards() (list []actionCard) {
	buttonText := q.Translate("home.waiting.link")
	for _, p := range q.cfg.BoxInviter.PendingJoins() {
		a := p.Application
		list = append(list, actionCard{Key: "joins " + string(p.Box), ButtonPath: "/invite/box", ButtonLabel: buttonText,
			Heading: q.Translate("home.waiting"), Text: q.Translate("home.waiting.text", "box", a.BoxName, "house", a.HouseName, "keeper", a.KeeperName)})
	}
	for _, b := range q.features.RecoveryPages.RejoinManager.PendingRequests() {
		if b.IsReleaseTooOld {
			continue // the box must be updated before it can be approved; the status report mentions it
		}
		list = append(list, actionCard{Key: "returns " + string(b.Box), ButtonPath: "/circle/home", ButtonLabel: buttonText, replacedFaultCode: status.CodeRejoinRequested,
			Heading: q.Translate("returns.head", "box", b.BoxName), Text: q.Translate("returns.text", "box", b.BoxName, "house", b.HouseName)})
	}
	return list
}

// isAskedToSign reports whether p, a change to the circle's list of boxes that is waiting for
// signatures, asks the given user to sign.
func isAskedToSign(p status.Petition, who ident.AccountID) bool {
	return slices.ContainsFunc(p.PendingSigners, func(a status.User) bool { return a.ID == who })
}

// confirmBoxLossCard returns a card that asks a keeper to confirm that a box is lost or stolen, as other
// keepers have declared.
func (q *request) confirmBoxLossCard(p status.Petition) actionCard {
	place := q.Translator.FormatBoxAndHouse(p.BoxName, p.HouseName)
	titleKey, textKey := "deed.gone", "deed.gone.said"
	if p.DeclaresStolen {
		titleKey, textKey = "deed.stolen", "deed.stolen.said"
	}
	needs := q.Translate("deed.needs", "n", p.SignaturesNeeded)
	if q.lacksSigningKey() {
		needs = q.Translate("signs.not-you", "n", p.SignaturesNeeded)
	}
	text := q.Translate(textKey, "by", q.Translator.JoinList(p.SignedBy), "since", q.FormatTime(p.Since)) + " " + needs
	return actionCard{Key: titleKey + " " + string(p.ID), Heading: i18n.Capitalize(q.Translate(titleKey, "place", place)), Text: text,
		ButtonPath: "/circle/gone?box=" + url.QueryEscape(string(p.ID)), ButtonLabel: q.Translate("deed.answer"), replacedFaultCode: status.CodeRemovalPetitionPending}
}

// lostBoxCard returns a card that explains how to get a new box, for a keeper whose boxes are all
// lost or have not been heard from for a while.
func (q *request) lostBoxCard(r status.Report) (d actionCard, ok bool) {
	circle := q.Circle.Roster()
	for _, b := range circle.AllBoxes() {
		if b.KeeperID != q.UserSession.Account {
			continue
		}
		house, _ := circle.House(b.House)
		place := q.Translator.FormatBoxAndHouse(b.Name, house.Name)
		switch {
		case b.Status == roster.StatusActive && (!r.IsBoxOffline(b.ID) || q.features.EncryptionPages.Status().IsAsking(b.ID)):
			return d, false // the user still has a running box
		case b.Status == roster.StatusActive:
			ok = true
			d = actionCard{Key: "silent " + string(b.ID), Heading: q.Translate("deed.silent", "place", place), Text: q.Translate("deed.silent.text")}
		case !ok && (b.Status == roster.StatusLost || b.Status == roster.StatusStolen):
			ok = true
			d = actionCard{Key: "burnt " + string(b.ID), Heading: q.Translate("deed.burnt.plain", "place", place), Text: q.Translate("deed.burnt.text")}
			if own, _ := r.SpaceByName(q.UserSession.LoginName); len(own.HousesWithCompleteCopy) > 0 && !own.HasStrandedWrites() { // a reachable house has all of the user's files
				d.Heading = q.Translate("deed.burnt", "place", place)
			}
		}
	}
	d.Heading, d.ButtonPath, d.ButtonLabel = i18n.Capitalize(d.Heading), recoveryui.ReplacementPath, q.Translate("deed.new")
	return d, ok
}
