package album

import (
	"context"
	"maps"
	"slices"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// CopyIndex finds the copies in one album that follow the files of a user.
type CopyIndex struct {
	byOriginal map[catalog.NodeID]string
	// byNameAndSize holds the files that name no original. A [Follower] matches those by content.
	byNameAndSize map[nameAndSize]string
}

type nameAndSize struct {
	name string
	size int64
}

// LoadCopyIndex lists the files that the user of the view fs has put into an album.
func LoadCopyIndex(ctx context.Context, fs *space.FS) (CopyIndex, error) {
	index := CopyIndex{map[catalog.NodeID]string{}, map[nameAndSize]string{}}
	for info, err := range fs.Find(ctx, "/", catalog.FileQuery{}) {
		if err != nil {
			return CopyIndex{}, err
		}
		if o, ok := originalOf(info); ok {
			index.byOriginal[catalog.NodeID(o.node())] = info.Path
		} else if info.Author == fs.Account() && info.Props[space.OriginalProp] == nil {
			index.byNameAndSize[nameAndSize{info.Name, info.Size}] = info.Path
		}
	}
	return index, nil
}

// PathOfCopy returns the path in the album of the copy of one of the user's own files, or "".
func (x CopyIndex) PathOfCopy(file space.Info) string {
	if path, ok := x.byOriginal[file.NodeID]; ok {
		return path
	}
	return x.byNameAndSize[nameAndSize{file.Name, file.Size}]
}

// Originals is a set of a user's own files, which can be compared with many albums.
type Originals struct {
	nodes         map[catalog.NodeID]bool
	namesAndSizes map[nameAndSize]bool
}

// NewOriginals returns the set of the files.
func NewOriginals(files []space.Info) Originals {
	o := Originals{make(map[catalog.NodeID]bool, len(files)), make(map[nameAndSize]bool, len(files))}
	for _, file := range files {
		o.nodes[file.NodeID] = true
		o.namesAndSizes[nameAndSize{file.Name, file.Size}] = true
	}
	return o
}

// HasCopyOfAny reports whether [CopyIndex.PathOfCopy] finds one of the originals.
func (x CopyIndex) HasCopyOfAny(o Originals) bool {
	return haveCommonKey(x.byOriginal, o.nodes) || haveCommonKey(x.byNameAndSize, o.namesAndSizes)
}

// haveCommonKey iterates over the smaller of two maps.
func haveCommonKey[K comparable, A, B any](a map[K]A, b map[K]B) bool {
	if len(a) > len(b) {
		return haveCommonKey(b, a)
	}
	for key := range a {
		if _, ok := b[key]; ok {
			return true
		}
	}
	return false
}

// FollowsDeletionOf reports whether a copy in the album disappears when its original is deleted.
func (a Album) FollowsDeletionOf(original space.Info) bool {
	return a.Share == nil && followedAlbum{Space: a.record}.followsDeletionOf(original.NodeID)
}

// FollowsHidingOf reports whether a copy in the album disappears when its original is hidden.
func (a Album) FollowsHidingOf(space.Info) bool { return a.Share == nil }

// ListWithCopiesOf returns the albums that may hold copies of a user's files, including those of
// [Albums.ListOthersWithPhotosOf]. After an error, the list may be incomplete.
func (albums Albums) ListWithCopiesOf(ctx context.Context, user ident.AccountID) ([]Album, error) {
	return albums.ListWithCopiesExcept(ctx, user, func(ident.ShardID) bool { return false })
}

// ListWithCopiesExcept is like [Albums.ListWithCopiesOf], but spares reading the albums that skip
// selects. skip may read the circle state.
func (albums Albums) ListWithCopiesExcept(ctx context.Context, user ident.AccountID, skip func(ident.ShardID) bool) ([]Album, error) {
	wanted := map[ident.ShardID]bool{}
	err := albums.CircleState.ViewCircleState(func(v circlestate.View) error {
		all := peekList(v, user)
		for i := range all {
			if all[i].Share == nil { // a folder share holds no copies
				wanted[all[i].ID] = true
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(wanted, func(id ident.ShardID, _ bool) bool { return skip(id) })
	list, err := albums.listMatching(user, func(a *Album) bool { return wanted[a.ID] && a.DeletedAt.IsZero() })
	if err != nil {
		return nil, err
	}
	others, err := albums.ListOthersWithPhotosOf(ctx, user)
	return append(list, slices.DeleteFunc(others, func(a Album) bool { return skip(a.ID) })...), err
}

// OriginalsInUse returns the files in a user's own space that copies in albums follow. It fails if
// an album cannot be read.
func (albums Albums) OriginalsInUse(ctx context.Context, user ident.AccountID) (map[catalog.NodeID]bool, error) {
	list, err := albums.ListWithCopiesOf(ctx, user)
	if err != nil {
		return nil, err
	}
	nodes := map[catalog.NodeID]bool{}
	for _, a := range list {
		index, err := LoadCopyIndex(ctx, albums.FS(a, user))
		if err != nil {
			return nil, err
		}
		for node := range index.byOriginal {
			nodes[node] = true
		}
	}
	return nodes, nil
}
