package albumsui

import (
	"errors"
	"net/url"
	"slices"
	"strings"

	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/files/filesui"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// userRow is a row of the template "album-people", in which a user chooses the members of a new album.
type userRow struct {
	ID   ident.AccountID
	Name string
	// ReadOnly is true if the row cannot be edited. PermissionText then describes the user's
	// permission.
	ReadOnly       bool
	PermissionText string

	Selected                    bool
	PermissionOptions           []permissionOption
	OriginalPermissionFormValue string // the account ID and permission that the page showed, submitted with the form to detect edits; empty for a non-member
}

// selectedMembers returns the users who are selected in the form, each with the chosen permission.
func (pr *pageRequest) selectedMembers() (list []circlestate.SpaceMember) {
	users, _ := pr.albums.Users() // if users cannot be read, the membership change cannot be committed either
	for _, id := range users.ActiveIDs {
		if slices.Contains(pr.R.PostForm["who"], string(id)) {
			if value := pr.R.PostForm.Get("may-" + string(id)); accessLevel(value) != levelNone {
				list = append(list, parseLevel(value, levelView).grantTo(id))
			}
		}
	}
	return list
}

// userRows returns a row for every user of the circle, except the album's owner and the current
// user.
func (pr *pageRequest) userRows(a album.Album, selected []circlestate.SpaceMember) (list []userRow, _ error) {
	all, err := pr.albums.Users()
	for _, id := range all.ActiveIDs {
		if id == a.OwnerID || id == pr.UserSession.Account {
			continue
		}
		level := levelIn(selected, id)
		p := userRow{ID: id, Name: all.DisplayNames[id], Selected: level != levelNone}
		if !p.Selected {
			level = defaultLevel
		}
		p.PermissionOptions = pr.levelOptions(a, level)
		list = append(list, p)
	}
	return list, err
}

// membersBody is the template data of the page that lists the members of an album, a shared folder or
// a shared file, and the actions on it as a whole.
type membersBody struct {
	filesui.AlbumLink
	SpaceName, FormAction      string
	Members                    []avatar
	CanManage, HasEditableRows bool
	IsOnlyMember               bool // there is no other member
	ActiveLinkCount            int  // number of active share links

	IsAlbum, IsFile bool
	IsOwnShare      bool // the folder or file lies among the user's own files
	IconKind        string
	Levels          []permissionOption     // the levels that members can have
	ReadersText     string                 // names all readers, if links or outer shares add to the members
	OnlyCopies      filesui.OnlyCopyNotice // set only for an album
}

func (a *albumRequest) handleMembersPage() error { return a.renderMembersPage(a.NewForm()) }

func (a *albumRequest) renderMembersPage(f *page.Form) error {
	b := membersBody{
		AlbumLink:    filesui.NewAlbumLink(a.Album),
		SpaceName:    a.SpaceName,
		FormAction:   a.albumPath() + "/people",
		CanManage:    a.UserPermission == circlestate.PermissionManage,
		IsOnlyMember: len(a.Members) == 1,
		IsAlbum:      !a.IsSharedFolder,
		IsFile:       a.IsSharedFile(),
		IsOwnShare:   filesui.IsOwnShare(a.Request, &a.Album),
		IconKind:     filesui.IconKindOf(a.Album),
		Levels:       a.levelOptions(a.Album, levelNone),
		ReadersText:  a.photoPages.FilePages.DescribeFolderShare(a.Request, a.Album),
	}
	if b.IsAlbum {
		b.IconKind = "picture"
		b.OnlyCopies = a.describeOnlyCopies()
	}
	users, err := a.albums.Users()
	if err == nil {
		b.ActiveLinkCount, err = a.albums.CountActiveLinks(a.Album, a.Now())
	}
	if err != nil {
		return err
	}
	b.Members = a.memberAvatars(a.Album, users)
	if b.CanManage {
		b.HasEditableRows = a.offerLevels(b.Members)
	}
	a.fillLinkRights(b.Members)
	title := a.Translate("share.access") + ": " + a.Title
	return a.Render("members", page.Page{Title: title, ActiveTab: "shared", Form: f, Body: b, ExtraStylesheet: "share.css"})
}

// offerLevels lets a manager change the level of each member but the owner and themselves, or remove
// that member. It reports whether there is such a member.
func (a *albumRequest) offerLevels(members []avatar) (found bool) {
	for i, m := range members {
		if m.ID == a.OwnerID || m.ID == a.UserSession.Account {
			continue
		}
		level := levelIn(a.Members, m.ID)
		members[i].Level = level
		members[i].Options = append(a.levelOptions(a.Album, level), permissionOption{Value: levelNone, Label: a.levelLabel(levelNone)})
		found = true
	}
	return found
}

// ownFolderURL returns the page of the shared folder among the current user's own files. For a
// folder in the trash, it returns the Shared tab.
func (a *albumRequest) ownFolderURL() string {
	dir, err := a.photoPages.FilePages.LocateOwnShare(a.Request, a.Album)
	if err != nil {
		return "/shared"
	}
	return escapePath("/files/" + a.UserSession.LoginName + dir)
}

// handleAlbumSettings handles the forms on the members page: change the members, rename the album,
// leave it, or delete it.
func (a *albumRequest) handleAlbumSettings(f *page.Form) error {
	ctx, user, here, albumURL := a.R.Context(), a.UserSession.Account, a.albumPath()+"/people", filesui.NewAlbumLink(a.Album).URL
	listURL := stringIf(a.IsSharedFolder, "/shared", "/albums")
	if filesui.IsOwnShare(a.Request, &a.Album) {
		albumURL = a.ownFolderURL() // the share ends with its last member, and its URL with it
	}
	if a.IsPhotoAlbum() {
		if err := a.photoPages.FilePages.KeepOnlyCopiesIfAsked(a.Request, a.fs, wholeAlbum()); err != nil {
			return err
		}
	}
	switch f.Get("what") {
	case "people":
		err := a.applyMemberChanges()
		if err == nil {
			err = a.applyLinkRights()
		}
		return a.redirectWithResult(err, here, albumURL, page.Flash{Text: a.Translate("album.people.done")})
	case "rename":
		err := a.albums.Rename(ctx, user, a.SpaceName, f.Get("title"))
		if errors.Is(err, sharedspace.ErrInvalidTitle) {
			f.AddError("title", "album.title.wrong", "most", sharedspace.MaxTitleLength)
			return a.renderMembersPage(f)
		}
		return a.redirectWithResult(err, here, albumURL, page.Flash{Text: a.Translate("album.rename.done")})
	case "leave":
		err := a.albums.Leave(ctx, user, a.SpaceName)
		if errors.Is(err, sharedspace.ErrNoSuccessor) {
			a.Redirect(here) // no other member can take the album over, so return to the members page, which offers to delete it
			return nil
		}
		return a.redirectWithResult(err, here, listURL, page.Flash{Text: a.Translate("album.leave.done", "title", a.Title)})
	case "end":
		if a.Share != nil { // the owner keeps the folder and everything in it
			return a.redirectWithResult(a.albums.SoftDelete(ctx, user, a.SpaceName), here, albumURL, page.Flash{Text: a.Translate("folder.stop.done", "title", a.Title)})
		}
		n := page.Flash{Text: a.Translate("album.end.done", "title", a.Title)}
		n.SetUndo("/albums/back", a.Translate("album.back"), "album", a.SpaceName)
		return a.redirectWithResult(a.albums.SoftDelete(ctx, user, a.SpaceName), here, listURL, n)
	}
	return space.ErrNotFound
}

// applyMemberChanges updates only the members whose permission in the form differs from what the
// page showed. This preserves changes that another user made in the meantime.
func (a *albumRequest) applyMemberChanges() error {
	var before []circlestate.SpaceMember
	for _, field := range a.R.PostForm["was"] {
		id, perm, _ := strings.Cut(field, " ")
		before = append(before, accessLevel(perm).grantTo(ident.AccountID(id)))
	}
	all, err := a.albums.Users()
	after := a.selectedMembers()
	for _, id := range all.ActiveIDs {
		if level := levelIn(after, id); err == nil && level != levelIn(before, id) && id != a.OwnerID && id != a.UserSession.Account {
			err = a.albums.SetMemberPermission(a.R.Context(), a.UserSession.Account, a.SpaceName, level.grantTo(id))
		}
	}
	return err
}

func escapePath(path string) string { return (&url.URL{Path: path}).EscapedPath() }
