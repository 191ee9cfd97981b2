package web

import (
	"cmp"
	"slices"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/page"
	"redhen/provision/text/collation"
)

// labeledURL is a URL at which the circle can be reached, with a label that says from where it
// works.
type labeledURL struct{ Label, URL string }

// reachableURLs lists the URLs for a path. The first is the public URL that works from everywhere,
// if there is one. It has the circle's name, which outlives this house. Next is the local URL of
// this house. The last is the redhen.local URL, at which the box of any other house answers on its
// own network.
func (q *request) reachableURLs(path string) (list []labeledURL) {
	if publicBase := q.domainStatus().URL; publicBase != "" {
		list = append(list, labeledURL{q.Translate("login-address.world"), publicBase + path})
	}
	here := q.LocalBoxNames().House
	if localBase := q.LocalBaseURL(); localBase != "" {
		list = append(list, labeledURL{q.Translate("login-address.house", "house", here), localBase + path})
	}
	if others := q.otherHouseNames(); len(others) > 0 {
		key := "login-address.house.any"
		if len(others) == 1 {
			key = "login-address.house"
		}
		list = append(list, labeledURL{q.Translate(key, "house", others[0], "houses", q.Translator.JoinList(others)), "http://" + page.SharedLocalHostName + path})
	}
	return list
}

// otherHouseNames returns the sorted names of all houses except this one.
func (q *request) otherHouseNames() (names []string) {
	here := q.LocalBoxNames().House
	for _, h := range q.cfg.Circle.Roster().ActiveHouses() {
		if h.Name != here {
			names = append(names, h.Name)
		}
	}
	slices.SortFunc(names, collation.Compare)
	return names
}

// pendingInvitation is the template data for an invitation to a user that is still valid.
type pendingInvitation struct{ ID, InviteeName, InviterName, ValidUntil string }

func (q *request) listPendingInvitations() (list []pendingInvitation, err error) {
	open, err := q.cfg.CircleRecords.UserInvitations()
	userNames := q.userDisplayNames()
	for _, i := range open {
		list = append(list, pendingInvitation{circle.UserInvitationID(i), cmp.Or(i.FullName, i.LoginName), userNames[i.InvitedBy], q.FormatTime(time.UnixMilli(i.ExpiresAt))})
	}
	return list, err
}

// handleRevokeInvitation revokes an invitation to a user.
func (q *request) handleRevokeInvitation(f *page.Form) error {
	wasOpen, err := q.revokeInvitation(f.Get("which"))
	if err != nil {
		return err
	}
	if !wasOpen {
		return q.RedirectWithMessage("/circle", q.Translate("invite.not-open"))
	}
	return q.RedirectWithMessage("/circle", q.Translate("invite.revoked"))
}
