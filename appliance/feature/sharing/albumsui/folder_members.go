package albumsui

import (
	"redhen/appliance/feature/files/filesui"
	"redhen/appliance/frontend/page"
)

// folderMembersBody is the template data of the page that lists who has access to a shared folder.
type folderMembersBody struct {
	membersBody
	Members []avatar
	// IsOwnShare is true if the folder lies among the user's own files.
	IsOwnShare bool
	IsFile     bool
	IconKind   string
	// Levels explains the levels that members can have.
	Levels []permissionOption
	// ReadersText names all readers, if links or outer shares add to the members.
	ReadersText string
}

// renderFolderMembersPage lists the members of a shared folder. A user who manages it can change
// the level of each, or remove them.
func (a *albumRequest) renderFolderMembersPage(f *page.Form, common membersBody) error {
	b := folderMembersBody{membersBody: common, IsOwnShare: filesui.IsOwnShare(a.Request, &a.Album), Levels: a.levelOptions(a.Album, levelNone)}
	users, err := a.albums.Users()
	if err != nil {
		return err
	}
	b.Members = a.memberAvatars(a.Album, users)
	b.ReadersText = a.photoPages.FilePages.DescribeFolderShare(a.Request, a.Album)
	for i, m := range b.Members {
		if b.CanManage && m.ID != a.OwnerID && m.ID != a.UserSession.Account {
			level := levelIn(a.Members, m.ID)
			b.Members[i].Level, b.HasEditableRows = level, true
			b.Members[i].Options = append(a.levelOptions(a.Album, level), permissionOption{Value: levelNone, Label: a.levelLabel(levelNone)})
		}
	}
	a.fillLinkRights(b.Members)
	b.IsFile, b.IconKind = a.IsSharedFile(), filesui.IconKindOf(a.Album)
	return a.Render("folder-people", page.Page{Title: a.Translate("share.access") + ": " + a.Title, ActiveTab: "shared", Form: f, Body: b, ExtraStylesheet: "share.css"})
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
