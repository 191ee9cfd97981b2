package browse

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/lazystate"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/kv"
)

// BackupID returns the ID of a snapshot at a target.
func BackupID(target string, s format.Snapshot) string {
	return target + "." + strconv.FormatUint(s.Sequence, 10)
}

// TargetOf returns the target in a [BackupID].
func TargetOf(id string) string { return id[:max(strings.LastIndexByte(id, '.'), 0)] }

// OwnedSpace is a space whose files a user may read in a backup.
type OwnedSpace struct {
	ID    ident.ShardID
	Key   string // identifies the space in the API; empty for the user's own files
	Title string // usable as the name of a folder; empty for the user's own files
}

// WithheldFunc reports whether the owner of a space in a backup must not get its entry e.
type WithheldFunc func(ctx context.Context, saved circlestate.Space, e catalog.Entry) bool

// FindRecord returns the record of s among the spaces of its backup.
func (s OwnedSpace) FindRecord(spaces []circlestate.Space) circlestate.Space {
	i := slices.IndexFunc(spaces, func(sp circlestate.Space) bool { return sp.ID == s.ID })
	if i < 0 {
		return circlestate.Space{ID: s.ID}
	}
	return spaces[i]
}

// OwnedSpaces returns what a user may read in a backup with the given spaces: their own files first, and
// then the albums, shared folders and sites that they owned at that time. Membership gives no access,
// because it may have ended since.
func OwnedSpaces(user circlestate.Account, spaces []circlestate.Space) []OwnedSpace {
	owned := []OwnedSpace{{ID: user.PersonalSpace}}
	for _, sp := range spaces {
		if sp.OwnerID == user.ID && sp.ID != user.PersonalSpace && sp.Bucket == nil && sp.DeletedAt == 0 {
			owned = append(owned, OwnedSpace{sp.ID, sp.ID.String(), folderNameOf(sp)})
		}
	}
	return owned
}

// folderNameOf returns the title of a space as a single element of a path.
func folderNameOf(sp circlestate.Space) string {
	if strings.Trim(sp.Title, ".") == "" {
		return sp.Name
	}
	return strings.ReplaceAll(sp.Title, "/", "-")
}

// savedSpace is an [OwnedSpace] with its record and its state.
type savedSpace struct {
	OwnedSpace
	record circlestate.Space
	state  format.Stream
}

// withholds reports whether the owner of sp must not get its entry e.
func (b *Browser) withholds(ctx context.Context, sp savedSpace, e catalog.Entry) bool {
	return sp.Key != "" && b.isWithheld(ctx, sp.record, e)
}

// spacesKey is the key of the cached result of spacesOf.
type spacesKey struct {
	index string
	user  ident.AccountID
}

// spacesOf returns the spaces of a user in a snapshot, or nothing if the account did not exist.
func (b *Browser) spacesOf(ctx context.Context, reader *format.Reader, s format.Snapshot, user ident.AccountID) ([]savedSpace, error) {
	return lazystate.Remember(&b.cache, spacesKey{lazystate.Key(s.Index), user}, func() (saved []savedSpace, size int, _ error) {
		index, err := reader.Index(ctx, s)
		if err != nil {
			return nil, 0, err
		}
		circle, err := b.cache.Open(ctx, reader, index.Circle)
		if err != nil {
			return nil, 0, err
		}
		err = circle.View(ctx, func(r kv.Reader) error {
			v := new(circlestate.StateMachine).View(r)
			account, exists := v.Account(user)
			if !exists {
				return v.Err()
			}
			spaces := v.Spaces()
			for _, sp := range OwnedSpaces(account, spaces) {
				saved = append(saved, savedSpace{sp, sp.FindRecord(spaces), index.Spaces[sp.ID]})
				size += 512 + len(sp.Title)
			}
			return v.Err()
		})
		return saved, size, err
	})
}

func findSpace(spaces []savedSpace, key string) (savedSpace, bool) {
	i := slices.IndexFunc(spaces, func(sp savedSpace) bool { return sp.Key == key })
	if i < 0 {
		return savedSpace{}, false
	}
	return spaces[i], true
}
