package album

import (
	"cmp"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// listKey is the key under which the list of a user's albums is derived.
type listKey ident.AccountID

// peekList returns all albums of a user, including deleted ones, newest first. Sorting and naming
// them is slow, so all requests share the list while the circle state is unchanged. The caller must
// neither modify its albums nor hand them out; see [Album.reread].
func peekList(v circlestate.View, user ident.AccountID) []Album {
	return circlestate.Derive(v, listKey(user), func(v circlestate.View) []Album { return buildList(v, user) })
}

func buildList(v circlestate.View, user ident.AccountID) []Album {
	spaces, shares := v.SpacesOf(user), v.FolderShares(user)
	list := make([]Album, 0, len(spaces)+len(shares))
	for _, sp := range spaces {
		if v.IsAlbum(sp) {
			a := albumFromSpace(sp, user)
			a.IsLinkOnly = isLinkOnly(v, sp)
			list = append(list, a)
		}
	}
	for _, sp := range shares {
		a := albumFromSpace(sp, user)
		a.IsOwnerRemoved = v.IsRemovedAccount(sp.OwnerID)
		if sp.OwnerID != user { // a mount must not take the name of an older one
			a.CreatedAt = time.UnixMilli(sp.FolderShare.Member(user).SharedAt)
		}
		list = append(list, a)
	}
	slices.SortFunc(list, func(a, b Album) int { return cmp.Or(a.CreatedAt.Compare(b.CreatedAt), cmp.Compare(a.ID, b.ID)) })
	acc, _ := v.Account(user)
	assignFolderNames(list, acc.LoginName)
	slices.Reverse(list)
	for i := range list {
		list[i].record = circlestate.Space{} // a box keeps one list for each user
		list[i].Members = nil
	}
	return list
}

// reread returns an album of peekList with its members and the user's right, which it reads from the
// album's record. The result belongs to the caller.
func (a *Album) reread(v circlestate.View, user ident.AccountID) Album {
	var sp circlestate.Space
	if a.Share != nil {
		sp, _ = v.FolderShare(a.ID)
	} else {
		sp, _ = v.Space(a.ID)
	}
	own := albumFromSpace(sp, user)
	own.FolderName = a.FolderName
	own.CreatedAt = a.CreatedAt
	own.IsLinkOnly = a.IsLinkOnly
	own.IsOwnerRemoved = a.IsOwnerRemoved
	return own
}

// listMatching returns those albums of a user that match, newest first. matches also gets the deleted
// albums. It must not modify an album, and cannot read its members.
func (albums Albums) listMatching(user ident.AccountID, matches func(*Album) bool) (list []Album, err error) {
	err = albums.CircleState.ViewCircleState(func(v circlestate.View) error {
		all := peekList(v, user)
		var found []*Album
		for i := range all {
			if matches(&all[i]) {
				found = append(found, &all[i])
			}
		}
		list = slices.Grow(list, len(found))
		for _, a := range found {
			list = append(list, a.reread(v, user))
		}
		return nil
	})
	return list, err
}
