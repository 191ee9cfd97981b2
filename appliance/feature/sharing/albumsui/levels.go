package albumsui

import (
	"redhen/appliance/feature/albums/album"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// accessLevel is what a member may do, as the forms name it.
type accessLevel string

const (
	levelNone   accessLevel = "none" // removes a member
	levelView   accessLevel = "look"
	levelAdd    accessLevel = "add"
	levelEdit   accessLevel = "edit"
	levelManage accessLevel = "care"

	// defaultLevel is the level of a new member if the form names none.
	defaultLevel = levelAdd
)

// parseLevel returns the level with the given form value, or else fallback.
func parseLevel(value string, fallback accessLevel) accessLevel {
	if l := accessLevel(value); l.grantTo("").Permission != circlestate.PermissionNone {
		return l
	}
	return fallback
}

// grantTo returns the membership that gives a user this level.
func (l accessLevel) grantTo(user ident.AccountID) circlestate.SpaceMember {
	permission := map[accessLevel]circlestate.Permission{
		levelView: circlestate.PermissionView, levelAdd: circlestate.PermissionAdd, levelEdit: circlestate.PermissionAdd, levelManage: circlestate.PermissionManage,
	}[l]
	return circlestate.SpaceMember{Account: user, Permission: permission, CanEdit: l == levelEdit}
}

// levelIn returns the level of a user in a list of members.
func levelIn(members []circlestate.SpaceMember, user ident.AccountID) accessLevel {
	for _, m := range members {
		for _, l := range []accessLevel{levelView, levelAdd, levelEdit, levelManage} {
			if m == l.grantTo(user) {
				return l
			}
		}
	}
	return levelNone
}

// permissionOption is a level that a form offers.
type permissionOption struct {
	Value       accessLevel
	Label, Hint string // Hint describes the level in a folder
	Selected    bool
}

func (pr *pageRequest) levelLabel(l accessLevel) string {
	return pr.Translate(map[accessLevel]string{
		levelNone: "folder.may.none", levelView: "album.may.look", levelAdd: "album.may.add", levelEdit: "folder.may.edit", levelManage: "album.may.care",
	}[l])
}

// levelOptions returns the levels that the members of a can have. Only folders offer "Can edit",
// and only the owner manages a folder share.
func (pr *pageRequest) levelOptions(a album.Album, selected accessLevel) (list []permissionOption) {
	add := func(l accessLevel, hintKey string) {
		list = append(list, permissionOption{l, pr.levelLabel(l), pr.Translate(hintKey), l == selected})
	}
	if a.IsSharedFile() {
		add(levelView, "shared-file.may.look.text")
		add(levelEdit, "shared-file.may.edit.text")
		return list
	}
	add(levelView, "folder.may.look.text")
	add(levelAdd, "folder.may.add.text")
	if selected == levelEdit || a.IsSharedFolder && pr.albums.CanShareFolders() {
		add(levelEdit, "folder.may.edit.text")
	}
	if a.Share == nil {
		add(levelManage, "folder.may.care.text")
	}
	return list
}
