package album

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"hash/crc32"

	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/visibility"
)

// FollowMinFormatLevel is the format level from which the copies in albums follow their originals.
const FollowMinFormatLevel = 4

// noOriginal is the value of [space.OriginalProp] for a file that must never follow an original.
const noOriginal = "none"

// followedProps lists the properties whose changes are passed from an original to its copies. A
// change that another user makes in the album lasts until the original's property changes again.
var followedProps = [...]string{photometa.CaptionProp, photometa.RotationProp, photometa.TakenAtProp}

// original is the value of [space.OriginalProp]. It names the file of which a file in an album is a
// copy, and holds the state of that file which was last passed on.
type original struct {
	Space   ident.ShardID `json:"space"`
	Node    string        `json:"node"`
	Version string        `json:"version"` // a write that proves that the space once had the file
	// PropSums holds a checksum for each of followedProps.
	PropSums [len(followedProps)]uint32 `json:"props"`
	IsHidden bool                       `json:"hidden,omitempty"`
	// PendingEdits holds a digest for each of editableProps that the original's owner has edited in the
	// album while the original was out of reach.
	PendingEdits [len(editableProps)]string `json:"pending,omitzero"`
	// DeletedAt is when the deletion was passed on, in Unix milliseconds.
	DeletedAt int64 `json:"deleted,omitempty"`
	addedPhoto
}

// addedPhoto is set if a user has added another person's photo; see [Albums.AddOthersPhotos].
// [catalog.Op.ChargedUser] reads it too.
type addedPhoto struct {
	Owner   ident.AccountID `json:"owner,omitempty"`
	AddedBy ident.AccountID `json:"added-by,omitempty"`
	Size    int64           `json:"size,omitempty"`
}

func newOriginal(id ident.ShardID, file space.Info) original {
	o := original{Space: id, Node: file.NodeID.String(), Version: file.VersionID.String()}
	o.IsHidden = visibility.HidesCopies(file.Props)
	for i, name := range followedProps {
		o.PropSums[i] = crc32.ChecksumIEEE(file.Props[name])
	}
	return o
}

// originalOf returns the original of a file in an album, or false if it has none.
func originalOf(file space.Info) (o original, ok bool) {
	err := json.Unmarshal(file.Props[space.OriginalProp], &o)
	return o, err == nil && len(o.node()) == len(catalog.NodeID{})
}

func (o original) node() []byte {
	node, _ := hex.DecodeString(o.Node) // originalOf checks the length
	return node
}

func (o original) encode() []byte {
	value, _ := json.Marshal(o) // strings and numbers always encode
	return value
}

// describeOriginal implements [space.Config.DescribeOriginal] for albums. A copy follows a file in
// the own space of the user who makes it, also if the copy is made by way of another album.
func (albums Albums) describeOriginal(from *space.FS, src space.Info, isMove bool) []byte {
	var own ident.ShardID
	err := albums.CircleState.ViewCircleState(func(v circlestate.View) error {
		if acc, ok := v.Account(from.Account()); ok && v.FormatLevel() >= FollowMinFormatLevel {
			own = acc.PersonalSpace
		}
		return nil
	})
	switch o, isCopy := originalOf(src); {
	case err != nil || own == 0:
		return nil
	case from.Identity().Shard == own && !isMove && !isInForeignTrash(src.Path):
		return newOriginal(own, src).encode()
	case from.Identity().Shard != own && isCopy && o.Space == own:
		o.addedPhoto = addedPhoto{}
		return o.encode()
	}
	return []byte(noOriginal)
}

// isInForeignTrash reports whether a file is where a desktop or a sync program puts the files that
// its user deletes, such as in a folder ".Trash-1000".
func isInForeignTrash(path string) bool {
	for dir, _ := space.Split(path); len(dir) > 1; dir, _ = space.Split(dir) {
		if reason := filetype.SkipFolder(dir); reason == filetype.SkipTrash || reason == filetype.SkipVersions {
			return true
		}
	}
	return filetype.SkipFile(path) == filetype.SkipTrash
}

// ListDeletedCopies returns the files that the user of the view fs has put into an album, and that
// are hidden because the user has deleted their originals.
func ListDeletedCopies(ctx context.Context, fs *space.FS) (list []space.Info, _ error) {
	for info, err := range fs.Find(ctx, "/", catalog.FileQuery{RequiredProp: photometa.VisibilityProp}) {
		if err != nil {
			return nil, err
		}
		if visibility.IsOriginalDeleted(info.Props) && info.Author == fs.Account() {
			list = append(list, info)
		}
	}
	return list, nil
}

// ListDeletedOriginals returns the files that a user has deleted from their own space, and whose
// copies in the album with the given space name are therefore hidden.
func (albums Albums) ListDeletedOriginals(ctx context.Context, user ident.AccountID, name string) (list []catalog.NodeID, _ error) {
	fs, err := albums.UserFS(user, name)
	if err != nil {
		return nil, err
	}
	copies, err := ListDeletedCopies(ctx, fs)
	for _, info := range copies {
		if o, ok := originalOf(info); ok {
			list = append(list, catalog.NodeID(o.node()))
		}
	}
	return list, err
}

// KeepCopy shows a file from [ListDeletedCopies] again. It no longer follows its original.
func KeepCopy(ctx context.Context, fs *space.FS, path string) (space.WriteResult, error) {
	return fs.SetProps(ctx, path, map[string][]byte{photometa.VisibilityProp: nil, space.OriginalProp: []byte(noOriginal)}, space.WriteOptions{})
}
