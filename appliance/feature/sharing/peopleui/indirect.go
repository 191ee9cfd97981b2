package peopleui

import (
	"context"
	"errors"
	"strings"

	"redhen/appliance/feature/sharing/activity"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/fsm/circlestate"
)

// The sources in this file find access that is not granted to an account.

// maxListedLinks is the number of links that the page names. It counts the others.
const maxListedLinks = 10

// listLinks is a [Source] for share links. Nothing records to whom a link was sent, so all remain.
func (p *Pages) listLinks(ctx context.Context, q *page.Request, _ Person) (items []Item, _ error) {
	links, omitted, err := p.LinkPages.ListWorking(ctx, q, maxListedLinks)
	for _, link := range links {
		detail := q.Translate("shared-with.link") + " · " + strings.Join(link.Details, " · ")
		items = append(items, Item{Title: link.Title, Detail: detail, URL: link.URL, Icon: "link"})
	}
	if omitted > 0 {
		items = append(items, Item{Title: q.Translate("shared-with.links.more", "n", omitted), Detail: q.Translate("shared-with.link"), URL: "/links", Icon: "link"})
	}
	return items, err
}

// listAddedPhotos is a [Source] for the user's photos in albums of others, which the user may be unable
// to open. The item therefore names no album.
func (p *Pages) listAddedPhotos(ctx context.Context, q *page.Request, person Person) ([]Item, error) {
	albums, err := p.Albums.ListAddedPhotos(ctx, q.UserSession.Account)
	count := 0
	for _, a := range albums {
		isVisible, readErr := circlestate.ReadChecked(p.Albums.CircleState, func(v circlestate.View) bool {
			sp, _ := v.Space(a.Album)
			if sp.DeletedAt != 0 || sp.OwnerID == q.UserSession.Account {
				return false
			}
			return sp.PermissionOf(person.ID) != circlestate.PermissionNone || hasViewLink(q, v, sp)
		})
		err = errors.Join(err, readErr)
		if isVisible {
			err = errors.Join(err, a.Err)
			count += len(a.Files)
		}
	}
	if count == 0 {
		return nil, err
	}
	item := Item{Title: q.Translate("your-photos.title"), Detail: q.Translate("shared-with.added-photos", "n", count), URL: activity.AddedPhotosURL, Icon: "albums"}
	return []Item{item}, err
}

// listInvitations is a [Source] for the user's open invitations. One with the person's login name is
// revoked. One with only their full name may be for a namesake, and one without a name may have gone to
// anybody, so both remain.
func (p *Pages) listInvitations(_ context.Context, q *page.Request, person Person) (items []Item, _ error) {
	invitations, err := p.Circle.UserInvitations()
	user := q.UserSession.Account
	for _, invitation := range invitations {
		if invitation.InvitedBy != user {
			continue
		}
		item := Item{Title: q.Translate("shared-with.invitation"), Detail: q.Translate("shared-with.invitation.text"), URL: "/circle", Icon: "invite"}
		switch {
		case invitation.LoginName == person.LoginName:
			item.Title = q.Translate("shared-with.invitation.named", "name", person.DisplayName)
			item.Stop = func(ctx context.Context) (bool, error) {
				return false, p.Circle.RevokeUserInvitation(ctx, invitation.SecretHash, user)
			}
		case hasFullNameOf(invitation, person):
			item.Title = q.Translate("shared-with.invitation.named", "name", invitation.FullName)
		case invitation.FullName != "" || invitation.LoginName != "":
			continue
		}
		items = append(items, item)
	}
	return items, err
}

func hasFullNameOf(invitation circlestate.Invite, person Person) bool {
	name := strings.TrimSpace(invitation.FullName)
	return name != "" && strings.EqualFold(name, person.FullName)
}
