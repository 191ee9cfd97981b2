package peopleui

import (
	"cmp"
	"context"
	"slices"

	"redhen/appliance/account"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

// stateReader finds the access that the circle state records: shares, the members of spaces, and the
// audiences of sites and buckets.
type stateReader struct {
	*Pages
	q      *page.Request
	view   circlestate.View
	user   ident.AccountID
	person Person
}

// listFromCircleState is a [Source]. It includes deleted things, which would be shared again if the
// user restored them.
func (p *Pages) listFromCircleState(_ context.Context, q *page.Request, person Person) ([]Item, error) {
	return circlestate.ReadChecked(p.Albums.CircleState, func(v circlestate.View) []Item {
		r := stateReader{Pages: p, q: q, view: v, user: q.UserSession.Account, person: person}
		items := slices.Concat(r.ownShares(), r.spaces())
		collation.Sort(items, func(item Item) string { return item.Title })
		return slices.Concat(r.keeperAccess(), items)
	})
}

func (r stateReader) keeperAccess() []Item {
	if _, isKeeper := r.view.Roster().KeeperKey(r.person.ID); !isKeeper {
		return nil
	}
	return []Item{{
		Title:  r.q.Translate("shared-with.keeper"),
		Detail: r.q.Translate("shared-with.keeper.text", "name", r.person.DisplayName),
		URL:    "/me#readers",
		Icon:   "box",
	}}
}

// ownShares returns the folders, files and photos that the user shares from their personal space.
func (r stateReader) ownShares() (items []Item) {
	own, _ := r.view.Account(r.user)
	for _, share := range r.view.StoredShares(own.PersonalSpace) {
		m := share.Member(r.person.ID)
		if m.Permission == circlestate.PermissionNone {
			continue
		}
		item := r.describeShare(share)
		item.Detail += " · " + r.describeRight(circlestate.SpaceMember{Permission: m.Permission, CanEdit: m.CanEdit}, share.IsSuspended)
		removal := circlestate.SetShareMembers{Space: share.Space, Folder: share.Folder, Members: []circlestate.ShareMember{{Account: r.person.ID}}}
		item.Stop = r.commit(r.user, circlestate.Command{SetShareMembers: &removal})
		items = append(items, item)
	}
	return items
}

func (r stateReader) describeShare(share circlestate.Share) Item {
	if share.IsLibrary() {
		return Item{Title: r.q.Translate("shared-with.photos"), Detail: r.q.Translate("partner.title"), URL: "/photos/partner", Icon: "photos"}
	}
	item := Item{Title: share.Title, Detail: r.q.Translate("shared-with.kind.folder"), URL: "/albums/" + circlestate.AlbumSpaceName(share.ID()) + "/people", Icon: "files"}
	if share.IsFile() {
		item.Detail = r.q.Translate("shared-with.kind.file")
	}
	if share.IsSuspended {
		item.URL = "/removed"
	}
	return item
}

// spaces returns the person's access to the spaces of which the user is the owner or a member, and to
// the folders that others share with the user.
func (r stateReader) spaces() (items []Item) {
	received := slices.DeleteFunc(r.view.FolderShares(r.user), func(sp circlestate.Space) bool { return sp.OwnerID == r.user })
	for _, sp := range slices.Concat(r.view.SpacesOf(r.user), received) {
		// A user who may only view a space shares nothing in it.
		if r.view.IsPersonalSpace(sp) || sp.PermissionOf(r.user) < circlestate.PermissionAdd {
			continue
		}
		if sp.OwnerID == r.user && sp.PermissionOf(r.person.ID) != circlestate.PermissionNone {
			items = append(items, r.membership(sp))
		}
		if reason := r.remainingReason(sp); reason != "" {
			item := r.describeSpace(sp)
			item.Detail += " · " + reason
			items = append(items, item)
		}
	}
	return items
}

// membership returns the item for a space of the user in which the person is a member.
func (r stateReader) membership(sp circlestate.Space) Item {
	item := r.describeSpace(sp)
	item.Detail += " · " + r.describeRight(sp.Member(r.person.ID), sp.DeletedAt != 0)
	item.Stop = r.commit(r.user, circlestate.Command{SetMember: &circlestate.SetMember{Space: sp.ID, Account: r.person.ID}})
	if sp.IsService() {
		item.AdviceAfterStop = r.q.Translate("shared-with.done.program", "title", item.Title, "name", r.person.DisplayName)
	}
	return item
}

// remainingReason says why the person can see a space even after the user has stopped sharing. It
// returns "" if they cannot.
func (r stateReader) remainingReason(sp circlestate.Space) string {
	if sp.DeletedAt != 0 {
		return ""
	}
	if sp.OwnerID == r.user || sp.PermissionOf(r.person.ID) == circlestate.PermissionNone {
		return r.describeAudience(sp)
	}
	owner, _ := r.view.Account(sp.OwnerID)
	args := []any{"owner", account.FullName(owner), "name", r.person.DisplayName}
	switch {
	case sp.OwnerID == r.person.ID:
		return r.q.Translate("shared-with.theirs", args...)
	case sp.PermissionOf(r.user) == circlestate.PermissionManage:
		return r.q.Translate("shared-with.others.managed", args...)
	}
	return r.q.Translate("shared-with.others", args...)
}

// describeAudience says who can open a space without being a member, or returns "".
func (r stateReader) describeAudience(sp circlestate.Space) string {
	switch {
	case sp.Site != nil && sp.Site.SiteAudience == circlestate.AudiencePublic:
		return r.q.Translate("shared-with.public")
	case sp.Site != nil && sp.Site.SiteAudience == circlestate.AudienceLinkHolders:
		return r.q.Translate("shared-with.circle-and-link")
	case sp.Site != nil && sp.Site.SiteAudience == circlestate.AudienceCircle:
		return r.q.Translate("shared-with.circle")
	case sp.IsService() && len(sp.Site.Service.OpenPaths) > 0:
		return r.q.Translate("shared-with.open-paths")
	case sp.Bucket != nil && (len(sp.Bucket.PublicPrefixes) > 0 || sp.Bucket.IsListable):
		return r.q.Translate("shared-with.public-objects")
	}
	// A manager finds the links of an album among their own.
	if sp.PermissionOf(r.user) < circlestate.PermissionManage && hasViewLink(r.q, r.view, sp) {
		return r.q.Translate("shared-with.others.link")
	}
	return ""
}

// hasViewLink reports whether a working link shows an album, or a part of it.
func hasViewLink(q *page.Request, v circlestate.View, sp circlestate.Space) bool {
	return slices.ContainsFunc(v.ShareLinks(sp.ID), func(l circlestate.ShareLink) bool {
		_, isUsable := v.UsableShareLink(l.KeyHash, q.Now().UnixMilli())
		return isUsable && l.AllowView
	})
}

// describeSpace returns an item whose Detail is the kind of the space.
func (r stateReader) describeSpace(sp circlestate.Space) Item {
	var kindKey, icon, url, deletedURL string
	switch {
	case sp.IsService():
		kindKey, icon = "shared-with.kind.program", "services"
		url, deletedURL = "/services/"+sp.Name, "/services"
	case sp.Site != nil:
		kindKey, icon = "shared-with.kind.website", "sites"
		url, deletedURL = "/site/"+sp.Name, "/sites"
	case sp.Bucket != nil:
		kindKey, icon = "shared-with.kind.bucket", "bucket"
		url, deletedURL = "/buckets/"+sp.Name, "/buckets"
	default:
		kindKey, icon = albumKind(sp)
		url, deletedURL = "/albums/"+sp.Name+"/people", "/albums#ended"
	}
	if sp.DeletedAt != 0 {
		url = deletedURL
	}
	return Item{Title: cmp.Or(sp.Title, sp.Name), Detail: r.q.Translate(kindKey), URL: url, Icon: icon}
}

func albumKind(sp circlestate.Space) (key, icon string) {
	switch {
	case sp.FolderShare != nil && sp.FolderShare.IsFile():
		return "shared-with.kind.file", "files"
	case sp.IsSharedFolder:
		return "shared-with.kind.folder", "files"
	}
	return "shared-with.kind.album", "albums"
}

func (r stateReader) describeRight(m circlestate.SpaceMember, isDeleted bool) string {
	switch {
	case isDeleted:
		return r.q.Translate("shared-with.deleted")
	case m.Permission == circlestate.PermissionManage:
		return r.q.Translate("album.may.care")
	case m.CanEdit:
		return r.q.Translate("folder.may.edit")
	case m.Permission == circlestate.PermissionAdd:
		return r.q.Translate("album.may.add")
	}
	return r.q.Translate("album.may.look")
}
