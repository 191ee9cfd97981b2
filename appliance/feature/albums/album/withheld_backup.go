package album

import (
	"context"

	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// IsWithheldInBackup reports whether a backup must keep the entry e from the owner of its space. saved
// is that space as the backup has it. A photo that somebody else has hidden, deleted or withdrawn is
// withheld in backups of any date. So is a copy whose original cannot be looked up, unless the album
// still shows it.
func (albums Albums) IsWithheldInBackup(ctx context.Context, saved circlestate.Space, e catalog.Entry) bool {
	user := saved.OwnerID
	if e.IsDir || e.Author == user || saved.Site != nil {
		return false
	}
	var isPersonal, exists, hasAuthorLeft bool
	var current circlestate.Space
	err := albums.CircleState.ViewCircleState(func(v circlestate.View) error {
		owner, _ := v.Account(user)
		author, _ := v.Account(e.Author)
		isPersonal = owner.PersonalSpace == saved.ID
		hasAuthorLeft = author.IsRemoved
		current, exists = v.Space(saved.ID)
		return nil
	})
	if err != nil || isPersonal {
		return err != nil
	}
	if exists {
		found, err := albums.fullViewConfig(current, user).Store.Locate(ctx, e.Node[:])
		if err == nil {
			return isWithheld(found.Entry, user)
		}
	}
	if hasAuthorLeft { // the original is gone, and nobody has withdrawn it
		return isWithheld(e, user)
	}
	o, _ := originalOf(space.Info{Props: e.DeadProps})
	mayBeWithdrawn := o.Owner != o.AddedBy // a withdrawal leaves no trace at the original
	return mayBeWithdrawn || memberTrash{albums: albums, space: saved}.isWithheld(ctx, e, user)
}
