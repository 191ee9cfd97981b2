package web

import (
	"slices"
	"strconv"
	"time"

	"redhen/appliance/frontend/page"
	"redhen/appliance/health/monitor"
	"redhen/provision/ident"
)

const (
	// keepersSeenProp is a property of a user's root folder. It holds the time, in Unix milliseconds,
	// of the latest new keeper whom the user has acknowledged.
	keepersSeenProp = "redhen:keepers-seen"
	// firstKeeperNoticeAge is how far back the notice looks for a user who has never dismissed one,
	// so that an old circle is not told about its founders.
	firstKeeperNoticeAge = 90 * 24 * time.Hour
)

// unseenKeepers returns the new keepers whom the user has not acknowledged, oldest first. It returns
// none while the user's space does not answer.
func (q *request) unseenKeepers(timeout time.Duration) []monitor.NewKeeper {
	user := q.UserSession
	if len(q.cfg.Circle.Roster().ActiveBoxes()) == 1 && q.IsKeeper() {
		return nil
	}
	props, err := q.rootFolderProps(timeout)
	if err != nil {
		return nil
	}
	after := q.cfg.Now().Add(-firstKeeperNoticeAge)
	if seen, err := strconv.ParseInt(string(props[keepersSeenProp]), 10, 64); err == nil {
		after = time.UnixMilli(seen)
	}
	list, _ := q.cfg.StatusReporter.NewKeepers(user.Account, after) // the status reports an unreadable circle
	return list
}

// hasApproved reports whether the user approved a new keeper in this browser shortly before.
func (q *request) hasApproved(k monitor.NewKeeper) bool {
	if q.HasApproved(page.KeeperAction(k.Box, k.Account), k.Since) {
		return true
	}
	return slices.ContainsFunc(k.MergedBoxes, func(box ident.BoxID) bool { return q.HasApproved(page.MergeAction(box), k.Since) })
}

// wasInvitedAtOwnBox reports whether a new keeper's box has joined through a box that the user keeps.
func (q *request) wasInvitedAtOwnBox(k monitor.NewKeeper) bool {
	members := q.cfg.Circle.Roster()
	box, _ := members.Box(k.Box)
	inviter, _ := members.Box(box.InviterBox)
	return inviter.KeeperID == q.UserSession.Account && box.KeeperChangeRev == 0
}

// newKeeperCards returns a card that names the people who can newly read the user's files, except for
// those whom the user has approved in this browser.
func (q *request) newKeeperCards() []page.ActionCard {
	list := slices.DeleteFunc(q.unseenKeepers(homePageContentTimeout), q.hasApproved)
	if len(list) == 0 {
		return nil
	}
	var people []string
	textKey := "new-keeper.invited"
	names, latest := q.userDisplayNames(), strconv.FormatInt(list[len(list)-1].Since.UnixMilli(), 10)
	for _, k := range list {
		people = append(people, q.Translate("new-keeper.person", "name", names[k.Account], "house", k.House))
		if !q.wasInvitedAtOwnBox(k) {
			textKey = "new-keeper.text"
		}
	}
	return []page.ActionCard{{
		Key: "new keepers " + latest, Heading: q.Translate("new-keeper", "n", len(list), "people", q.Translator.JoinList(people)), Text: q.Translate(textKey),
		ButtonPath: "/me#readers", ButtonLabel: q.Translate("learn-more"), DismissURL: "/me/keepers?until=" + latest,
	}}
}

// handleDismissNewKeepers acknowledges the keepers whom the user's card named, but no later one.
func (q *request) handleDismissNewKeepers() error {
	until, _ := strconv.ParseInt(q.R.FormValue("until"), 10, 64) // an invalid time dismisses nothing
	var seen int64
	for _, k := range q.unseenKeepers(homeLiveContentTimeout) {
		if k.Since.UnixMilli() <= until {
			seen = k.Since.UnixMilli()
		}
	}
	if seen != 0 {
		if err := q.setRootFolderProp(keepersSeenProp, strconv.FormatInt(seen, 10)); err != nil {
			return err
		}
	}
	q.Redirect("/")
	return nil
}
