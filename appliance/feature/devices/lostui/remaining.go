package lostui

import (
	"cmp"
	"slices"

	"redhen/appliance/account/audit"
	"redhen/appliance/frontend/page/section"
	"redhen/raftnode/fsm/circlestate"
)

// maxNamedPrograms is the number of programs that the result names.
const maxNamedPrograms = 10

// remainder is access that the form cannot end, because nothing records whether the device has it.
type remainder struct {
	Text string
	// URL leads to the page on which the current user can end it, and may be empty.
	URL, Label string
}

// addWhatRemains completes a result from the account as it is after the changes.
func (r *request) addWhatRemains(res *result) error {
	if err := r.loadOwner(r.owner.LoginName); err != nil {
		return err
	}
	res.Kept = slices.Concat(r.listApps(), r.listPasskeys())
	if boxes := r.OfflineBoxNames(); len(boxes) > 0 {
		res.OfflineBoxes = r.q.Translate("lost-device.offline", "n", len(boxes), "boxes", r.q.Translator.JoinList(boxes))
	}
	fromState, err := circlestate.ReadChecked(r.CircleState, func(v circlestate.View) []remainder {
		return slices.Concat(r.remainingLinks(v), r.remainingPrograms(v), r.remainingInvitations(v))
	})
	if err != nil {
		return err
	}
	credentials, err := r.remainingCredentials()
	res.Remaining = slices.Concat([]remainder{r.remainingPassword()}, fromState, credentials)
	return err
}

// newRemainder returns a remainder whose link only the owner gets, because it leads to their own page.
func (r *request) newRemainder(text, url, labelKey string) remainder {
	if !r.isOwn() || !r.q.HasPage(url) {
		return remainder{Text: text}
	}
	return remainder{Text: text, URL: url, Label: r.q.Translate(labelKey)}
}

func (r *request) remainingPassword() remainder {
	text := r.q.Translate("lost-device.password")
	if r.isOwn() {
		return remainder{Text: text, URL: "/me#password", Label: r.q.Translate("me.password")}
	}
	return remainder{Text: text, URL: section.FoldedPath(r.backURL(), "reset"), Label: r.q.Translate("circle.help")}
}

// remainingLinks counts the working links that the owner has created or can look up, including the
// subscription links of calendars. Turning them off would affect everybody who has them.
func (r *request) remainingLinks(v circlestate.View) (list []remainder) {
	count, hasSiteLink := 0, false
	for _, sp := range v.MountedSpaces(r.owner.ID) {
		n := r.countKnownLinks(v, sp)
		if sp.Site == nil {
			count += n
		} else if n > 0 && sp.Site.SiteAudience == circlestate.AudienceLinkHolders {
			hasSiteLink = true
		}
	}
	if count > 0 {
		list = append(list, r.newRemainder(r.q.Translate("lost-device.links", "n", count), "/links", "lost-device.links.open"))
	}
	if hasSiteLink {
		list = append(list, r.newRemainder(r.q.Translate("lost-device.site-links"), "/sites", "lost-device.site-links.open"))
	}
	return list
}

func (r *request) countKnownLinks(v circlestate.View, sp circlestate.Space) (count int) {
	for _, link := range v.ShareLinks(sp.ID) {
		isKnown := link.CreatedBy == r.owner.ID || sp.PermissionOf(r.owner.ID) == circlestate.PermissionManage
		if _, isUsable := v.UsableShareLink(link.KeyHash, r.q.Now().UnixMilli()); isKnown && isUsable {
			count++
		}
	}
	return count
}

// remainingPrograms names the services that the owner can open. The circle ends their tokens, but a
// program may keep a session of its own. A keeper is not told the names.
func (r *request) remainingPrograms(v circlestate.View) []remainder {
	var names []string
	for _, sp := range v.Spaces() {
		if !sp.IsService() || sp.DeletedAt != 0 {
			continue
		}
		isOpen := sp.Site.SiteAudience >= circlestate.AudienceCircle
		if isOpen || sp.PermissionOf(r.owner.ID) != circlestate.PermissionNone {
			names = append(names, cmp.Or(sp.Title, sp.Name))
		}
	}
	if len(names) == 0 {
		return nil
	}
	text := r.q.Translate("lost-device.programs")
	if r.isOwn() {
		named := min(len(names), maxNamedPrograms)
		text += " " + r.q.Translate("lost-device.programs.names", "names", r.q.Translator.FormatFileNames(names[:named], len(names)-named))
	}
	return []remainder{{Text: text}}
}

// remainingInvitations names what a keeper has handed to other people. A reset link is stored nowhere,
// and ends only with the sessions of the user for whom it was made.
func (r *request) remainingInvitations(v circlestate.View) (list []remainder) {
	count, now := 0, r.q.Now().UnixMilli()
	for _, invitation := range v.Invites() {
		if invitation.InvitedBy == r.owner.ID && invitation.ExpiresAt > now {
			count++
		}
	}
	if count > 0 {
		list = append(list, remainder{Text: r.q.Translate("lost-device.invitations", "n", count), URL: "/circle", Label: r.q.Translate("nav.circle")})
	}
	if _, isKeeper := v.Roster().KeeperKey(r.owner.ID); isKeeper {
		list = append(list, remainder{Text: r.q.Translate("lost-device.reset-links")})
	}
	return list
}

// remainingCredentials names the secrets and email addresses that a session can set, and that outlast it.
func (r *request) remainingCredentials() (list []remainder, _ error) {
	all, err := r.Audit.AllCredentials(r.owner.ID)
	for _, c := range all {
		switch c.Kind {
		case audit.MetricsPassword:
			list = append(list, r.newRemainder(r.q.Translate("lost-device.metrics"), "/box/metrics", "audit.manage"))
		case audit.AlertAddress:
			text := r.q.Translate("lost-device.address.other")
			if r.isOwn() {
				text = r.q.Translate("lost-device.address", "address", c.EmailAddress)
			}
			list = append(list, r.newRemainder(text, "/me/tell", "audit.manage"))
		case audit.DailyMailAddress:
			text := r.q.Translate("lost-device.daily-mail.other")
			if r.isOwn() {
				text = r.q.Translate("lost-device.daily-mail", "address", c.EmailAddress)
			}
			list = append(list, r.newRemainder(text, "/shared/email", "audit.manage"))
		}
	}
	if slices.ContainsFunc(all, func(c audit.Credential) bool { return c.Kind == audit.ClientSecret }) {
		list = append(list, r.newRemainder(r.q.Translate("lost-device.client-secrets"), "/services", "audit.manage"))
	}
	return list, err
}
