package albumsui

import (
	"net/url"
	"slices"

	"redhen/appliance/feature/files/filesui"
)

// fillLinkRights offers the owner of a folder share to allow links for each editor.
func (a *albumRequest) fillLinkRights(members []avatar) {
	if !filesui.IsOwnShare(a.Request, &a.Album) || !a.albums.CanShareFiles() || a.ShareLinkPages == nil {
		return
	}
	for i, m := range members {
		members[i].OffersLinkRight = m.Level == levelEdit
		members[i].CanCreateLinks = a.CanCreateLinks(m.ID)
	}
}

// applyLinkRights applies the checkboxes "links" that differ from what the page showed, for the
// members who remain editors.
func (a *albumRequest) applyLinkRights() error {
	form, after := a.R.PostForm, a.selectedMembers()
	for _, m := range a.Members {
		id := string(m.Account)
		isAllowed := slices.Contains(form["links"], id)
		if isAllowed == slices.Contains(form["had-links"], id) || levelIn(after, m.Account) != levelEdit {
			continue
		}
		if err := a.albums.SetCanCreateLinks(a.R.Context(), a.UserSession.Account, a.SpaceName, m.Account, isAllowed); err != nil {
			return err
		}
	}
	return nil
}

// editorLinkURL returns the page on which an editor creates a link to the subject, or "" if the user
// may not do that.
func (pr *pageRequest) editorLinkURL(s *shareSubject) string {
	if s.Album == nil || !s.Album.CanCreateLinks(pr.UserSession.Account) || pr.ShareLinkPages == nil {
		return ""
	}
	target, isDirect := s.linkTarget()
	if !isDirect {
		return ""
	}
	return "/links/new?" + url.Values{"space": {target.SpaceName}, "path": {target.Path}}.Encode()
}
