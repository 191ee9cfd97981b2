package albumsui

import (
	"errors"
	"slices"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
)

// orphanCards asks a keeper about the albums that have no members left.
func (p *Pages) orphanCards(q *page.Request, _ status.Report) []page.ActionCard {
	list, _ := p.albums.Orphans() // after an error, the next page load asks again
	if len(list) == 0 {
		return nil
	}
	return []page.ActionCard{{Key: "orphans", Heading: q.Translate("orphan.head", "n", len(list)), Text: q.Translate("orphan.text"), ButtonPath: "/albums/left", ButtonLabel: q.Translate("action-card.answer")}}
}

// orphanedAlbumsBody is the template data of the page that asks what to do with albums that have no members
// left.
type orphanedAlbumsBody struct {
	Albums             []orphanedAlbum
	NewOwnerCandidates []userRow
}

type orphanedAlbum struct{ SpaceName, Title, FormerOwner string }

func (pr *pageRequest) handleOrphansPage() error {
	list, err := pr.albums.Orphans()
	if err != nil {
		return err
	}
	users, err := pr.albums.Users()
	if err != nil {
		return err
	}
	var b orphanedAlbumsBody
	for _, a := range list {
		b.Albums = append(b.Albums, orphanedAlbum{a.SpaceName, a.Title, users.DisplayNames[a.OwnerID]})
	}
	for _, id := range users.ActiveIDs {
		b.NewOwnerCandidates = append(b.NewOwnerCandidates, userRow{ID: id, Name: users.DisplayNames[id], Selected: id == pr.UserSession.Account})
	}
	return pr.Render("album-left", page.Page{Title: pr.Translate("orphan.title"), ActiveTab: "shared", Body: b, ExtraStylesheet: "albums.css"})
}

// handleResolveOrphan assigns an album that has no members left to a user, or deletes it. An album
// that is to be deleted is first assigned to the requesting keeper, so that the keeper can restore
// it.
func (pr *pageRequest) handleResolveOrphan(f *page.Form) error {
	const here = "/albums/left"
	a, err := pr.albums.FindOrphan(f.Get("album"))
	if errors.Is(err, space.ErrNotFound) {
		return pr.RedirectWithMessage(here, pr.Translate("orphan.answered"))
	}
	if err != nil {
		return err
	}
	if f.Get("what") == "end" {
		return pr.redirectWithResult(pr.deleteOrphan(a), here, here, page.Flash{Text: pr.Translate("album.end.done", "title", a.Title)})
	}
	users, err := pr.albums.Users()
	to := ident.AccountID(f.Get("heir"))
	if err == nil && !slices.Contains(users.ActiveIDs, to) {
		err = space.ErrNotFound
	}
	if err == nil {
		err = pr.albums.AssignOrphan(pr.R.Context(), a.SpaceName, to)
	}
	return pr.redirectWithResult(err, here, here, page.Flash{Text: pr.Translate("orphan.given", "title", a.Title, "name", users.DisplayNames[to])})
}

func (pr *pageRequest) deleteOrphan(a album.Album) error {
	if err := pr.albums.AssignOrphan(pr.R.Context(), a.SpaceName, pr.UserSession.Account); err != nil {
		return err
	}
	return pr.albums.SoftDelete(pr.R.Context(), pr.UserSession.Account, a.SpaceName)
}
