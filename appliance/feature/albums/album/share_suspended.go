package album

import (
	"slices"

	"redhen/provision/ident"
)

// SharedOrSuspendedByUser is like [Albums.SharedByUser], but includes the folders in the trash, whose
// members get access again if the user restores them.
func (albums Albums) SharedOrSuspendedByUser(owner ident.AccountID) ([]Album, error) {
	list, err := albums.listIncludingDeleted(owner)
	return slices.DeleteFunc(list, func(a Album) bool { return !a.isSharedInPlaceBy(owner) }), err
}
