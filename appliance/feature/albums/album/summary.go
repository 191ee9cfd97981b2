package album

import (
	"slices"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Summary holds the fields of an [Album] by which a caller selects or counts albums. Listing hundreds
// of summaries is cheap, because they have no members.
type Summary struct {
	ID        ident.ShardID
	Title     string
	OwnerID   ident.AccountID
	CreatedAt time.Time

	IsSharedFolder, IsSharedFile bool
	// IsSuspended marks a folder or file in the trash that the user has shared.
	IsSuspended bool

	share *circlestate.Share // nil for an album; all requests may share it
}

// Identity returns the [space.FS.Identity] of the views of the album or share.
func (s Summary) Identity() space.Identity {
	if s.share != nil {
		return space.Identity{Shard: s.share.Space, Root: s.share.Folder}
	}
	return space.Identity{Shard: s.ID}
}

// IsShare reports whether this is a folder or file of a personal space that is shared in place.
func (s Summary) IsShare() bool { return s.share != nil }

// Summary returns the summary of an album.
func (a *Album) Summary() Summary {
	return Summary{
		ID:             a.ID,
		Title:          a.Title,
		OwnerID:        a.OwnerID,
		CreatedAt:      a.CreatedAt,
		IsSharedFolder: a.IsSharedFolder,
		IsSharedFile:   a.IsSharedFile(),
		IsSuspended:    !a.DeletedAt.IsZero(),
		share:          a.Share,
	}
}

func (a *Album) hasSummaryFor(user ident.AccountID) bool {
	return a.isListedFor(user) || a.isSharedInPlaceBy(user)
}

// ListSummaries describes the albums of [Albums.ListForUser] and [Albums.SharedOrSuspendedByUser]
// together, newest first.
func (albums Albums) ListSummaries(user ident.AccountID) (list []Summary, err error) {
	err = albums.CircleState.ViewCircleState(func(v circlestate.View) error {
		all := peekList(v, user)
		list = make([]Summary, 0, len(all))
		for i := range all {
			if all[i].hasSummaryFor(user) {
				list = append(list, all[i].Summary())
			}
		}
		return nil
	})
	return list, err
}

// Select returns those albums of [Albums.ListForUser] whose summaries keep accepts. Its cost depends on
// the number of those. keep may read the circle state.
func (albums Albums) Select(user ident.AccountID, keep func(Summary) bool) ([]Album, error) {
	list, err := albums.ListSummaries(user)
	if err != nil {
		return nil, err
	}
	isOwnShare := func(s Summary) bool { return s.IsShare() && s.OwnerID == user }
	return albums.Expand(user, slices.DeleteFunc(list, func(s Summary) bool { return isOwnShare(s) || !keep(s) }))
}

// Expand returns the albums of some summaries, in the same order. It omits those that the user has
// lost since.
func (albums Albums) Expand(user ident.AccountID, summaries []Summary) ([]Album, error) {
	positions := make(map[ident.ShardID]int, len(summaries))
	for i, s := range summaries {
		positions[s.ID] = i
	}
	list, err := albums.listMatching(user, func(a *Album) bool {
		_, isWanted := positions[a.ID]
		return isWanted && a.hasSummaryFor(user)
	})
	slices.SortFunc(list, func(a, b Album) int { return positions[a.ID] - positions[b.ID] })
	return list, err
}
