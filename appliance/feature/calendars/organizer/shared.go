package organizer

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// A shared collection stays in its owner's space, so sharing changes neither its URL nor its ETags.
// The properties of its folder decide who has access. Each member's space holds a reference to the
// folder, so that listing a user's collections does not have to read the spaces of all users.

// MaxSharedPerUser is the number of calendars and address books that can be shared with one user.
const MaxSharedPerUser = 64

const (
	// sharedNamePrefix, followed by the folder's node ID in hex, is a collection's name for its
	// members.
	sharedNamePrefix = "shared-"
	// referencePropPrefix, followed by that name, names the property of a member's root folder that
	// holds a [reference].
	referencePropPrefix = "organizer.reference."
	// otherSpaceTimeout limits the wait for the space of another user.
	otherSpaceTimeout = 10 * time.Second
)

// reference tells a member where to find a shared collection. It grants no access.
type reference struct {
	Kind  CollectionKind  `json:"kind"`
	Owner ident.AccountID `json:"owner"`
	// Title is the title at the time of sharing. It is shown while the owner's space is unreachable.
	Title string `json:"title"`
	// SharedAt is in Unix milliseconds.
	SharedAt int64 `json:"sharedAt"`

	folder catalog.NodeID
}

func sharedName(folder catalog.NodeID) string {
	return sharedNamePrefix + hex.EncodeToString(folder[:])
}

func parseSharedName(name string) (folder catalog.NodeID, ok bool) {
	id, _ := hex.DecodeString(strings.TrimPrefix(name, sharedNamePrefix)) // an invalid name fails the comparison below
	copy(folder[:], id)
	return folder, name == sharedName(folder)
}

// readReferences returns the references in a user's space, sorted by node ID.
func (o *Organizer) readReferences(ctx context.Context, files *space.FS) (refs []reference, err error) {
	if o.Circle == nil {
		return nil, nil
	}
	root, err := files.Stat(ctx, "/")
	for _, key := range slices.Sorted(maps.Keys(root.Props)) {
		name, isReference := strings.CutPrefix(key, referencePropPrefix)
		folder, isValid := parseSharedName(name)
		if ref := (reference{folder: folder}); isReference && isValid && json.Unmarshal(root.Props[key], &ref) == nil {
			refs = append(refs, ref)
		}
	}
	return refs, err
}

// addReference stores a reference to c in a member's space, unless it exists. At the limit, it drops
// the references to collections that were deleted or are no longer shared. They are kept until then
// so that a collection that is restored from the trash returns to its members.
func (o *Organizer) addReference(ctx context.Context, c Collection, member ident.AccountID) error {
	ctx, cancel := context.WithTimeout(ctx, otherSpaceTimeout)
	defer cancel()
	files, err := o.Circle.PersonalSpace(member, member, false)
	if err != nil {
		return err
	}
	refs, err := o.readReferences(ctx, files)
	if err != nil || slices.ContainsFunc(refs, func(r reference) bool { return r.folder == c.NodeID }) {
		return err
	}
	props := map[string][]byte{}
	if len(refs) >= MaxSharedPerUser {
		for _, ref := range refs {
			if _, err := o.openReference(ctx, files, ref); errors.Is(err, space.ErrNotFound) {
				props[referencePropPrefix+sharedName(ref.folder)] = nil
			}
		}
	}
	if len(refs)-len(props) >= MaxSharedPerUser {
		return space.LimitError("shared-calendar-limit", MaxSharedPerUser)
	}
	ref := reference{Kind: c.Kind, Owner: c.Files.Account(), Title: sharedspace.TruncateTitle(c.Title), SharedAt: time.Now().UnixMilli()}
	if props[referencePropPrefix+sharedName(c.NodeID)], err = json.Marshal(ref); err != nil {
		return err
	}
	_, err = files.SetProps(ctx, "/", props, space.WriteOptions{})
	return err
}

// removeReference removes the reference to c from a former member's space, together with the
// member's own properties for c. It ignores errors, because a leftover reference grants no access.
func (o *Organizer) removeReference(ctx context.Context, c Collection, member ident.AccountID) {
	ctx, cancel := context.WithTimeout(ctx, otherSpaceTimeout)
	defer cancel()
	files, err := o.Circle.PersonalSpace(member, member, false)
	if err != nil {
		return
	}
	_, _ = files.SetProps(ctx, "/", map[string][]byte{referencePropPrefix + sharedName(c.NodeID): nil}, space.WriteOptions{})
	if props, _ := readPersonalProps(ctx, files, c.Kind, c.NodeID); len(props) > 0 {
		for key := range props {
			props[key] = nil
		}
		_, _ = writePersonalProps(ctx, files, c, props)
	}
}

// SharedCollections returns the collections of a kind that others share with the user. It includes
// those that are unavailable, because a client would otherwise delete its copy of them.
func (o *Organizer) SharedCollections(ctx context.Context, files *space.FS, kind CollectionKind) ([]Collection, error) {
	refs, err := o.readReferences(ctx, files)
	if err != nil {
		return nil, err
	}
	refs = slices.DeleteFunc(refs, func(r reference) bool { return r.Kind != kind })
	all := make([]Collection, len(refs))
	var wg sync.WaitGroup
	for i, ref := range refs {
		wg.Go(func() {
			if c, err := o.openReference(ctx, files, ref); err == nil {
				all[i] = c
			} else if !errors.Is(err, space.ErrNotFound) {
				all[i] = o.unavailableCollection(ctx, files, ref)
			}
		})
	}
	wg.Wait()
	return slices.DeleteFunc(all, func(c Collection) bool { return c.Access == AccessNone }), ctx.Err()
}

// sharedCollection opens one collection that is shared with the user.
func (o *Organizer) sharedCollection(ctx context.Context, files *space.FS, kind CollectionKind, folder catalog.NodeID) (Collection, error) {
	refs, err := o.readReferences(ctx, files)
	if err != nil {
		return Collection{}, err
	}
	if i := slices.IndexFunc(refs, func(r reference) bool { return r.folder == folder && r.Kind == kind }); i >= 0 {
		return o.openReference(ctx, files, refs[i])
	}
	return Collection{}, space.ErrNotFound
}

// openReference opens a shared collection for the member whose space is files. It returns
// [space.ErrNotFound] if the collection no longer exists or is not shared with the member.
func (o *Organizer) openReference(ctx context.Context, files *space.FS, ref reference) (Collection, error) {
	ctx, cancel := context.WithTimeout(ctx, otherSpaceTimeout)
	defer cancel()
	ownerFiles, err := o.Circle.PersonalSpace(ref.Owner, files.Account(), true)
	if err != nil {
		return Collection{}, err
	}
	c, err := ViewCollection(ctx, ownerFiles, ref.Kind, ref.folder)
	if err != nil {
		return Collection{}, err
	}
	if c.Access = c.memberAccess(files.Account()); c.Access == AccessNone {
		return Collection{}, space.ErrNotFound
	}
	if c.Files, err = o.Circle.PersonalSpace(ref.Owner, files.Account(), !c.CanEdit() || files.ReadOnly()); err != nil {
		return Collection{}, err
	}
	return o.personalize(ctx, files, ref, c)
}

func (o *Organizer) unavailableCollection(ctx context.Context, files *space.FS, ref reference) Collection {
	c := collectionFromInfo(nil, ref.Kind, space.Info{Name: ref.Title, NodeID: ref.folder})
	c.Access, c.IsUnavailable = AccessView, true
	c, _ = o.personalize(ctx, files, ref, c) // the collection must be listed even without the owner's name or the member's properties
	return c
}

// ViewCollection opens the collection whose folder has the given node ID, with [AccessView]. The
// caller must have checked that the reader may see it. It returns [space.ErrNotFound] if the folder
// was deleted or is not a collection of this kind.
func ViewCollection(ctx context.Context, ownerFiles *space.FS, kind CollectionKind, folder catalog.NodeID) (Collection, error) {
	info, err := ownerFiles.Locate(ctx, folder[:])
	if err == nil {
		info, err = ownerFiles.Stat(ctx, info.Path) // Stat also returns the folder's ETag
	}
	if err != nil {
		return Collection{}, err
	}
	home, err := findCollectionsFolder(ctx, ownerFiles, kind)
	if err != nil {
		return Collection{}, err
	}
	if dir, _ := space.Split(info.Path); !info.IsDir || info.NodeID != folder || dir != home.Path {
		return Collection{}, space.ErrNotFound
	}
	c := collectionFromInfo(ownerFiles, kind, info)
	c.Access = AccessView
	return c, nil
}

// personalize returns c as a member sees it: under its shared name, and with the properties that
// the member has set. The result is usable even if there is an error.
func (o *Organizer) personalize(ctx context.Context, files *space.FS, ref reference, c Collection) (Collection, error) {
	c.Name, c.Owner, c.SharedAt = sharedName(ref.folder), User{ID: ref.Owner}, time.UnixMilli(ref.SharedAt)
	users, errUsers := o.Circle.Users()
	if i := slices.IndexFunc(users, func(u User) bool { return u.ID == ref.Owner }); i >= 0 {
		c.Owner, c.OwnerHasLeft = users[i], users[i].IsRemoved
	}
	props := map[string][]byte{}
	maps.Copy(props, c.Props)
	delete(props, SortOrderProp)
	if props[TitleProp] = []byte(c.Title); c.Title == DefaultCollectionName { // the member has a collection with this title too
		props[TitleProp] = []byte(c.Owner.Name)
	} else if !isColour(string(props[ColourProp])) {
		props[ColourProp] = []byte(c.Colour)
	}
	personal, errProps := readPersonalProps(ctx, files, c.Kind, ref.folder)
	maps.Copy(props, personal)
	c.applyProps(props)
	return c, errors.Join(errUsers, errProps)
}

// personalPropPrefix starts the names of the properties that a member has set on a shared
// collection. They are stored on the member's own folder /Calendars or /Contacts.
func personalPropPrefix(folder catalog.NodeID) string {
	return "organizer." + sharedName(folder) + "."
}

func readPersonalProps(ctx context.Context, files *space.FS, kind CollectionKind, folder catalog.NodeID) (map[string][]byte, error) {
	home, err := findCollectionsFolder(ctx, files, kind)
	props, prefix := map[string][]byte{}, personalPropPrefix(folder)
	for key, value := range home.Props {
		if name, ok := strings.CutPrefix(key, prefix); ok {
			props[name] = value
		}
	}
	return props, ignoreError(err, space.ErrNotFound)
}

func writePersonalProps(ctx context.Context, files *space.FS, c Collection, props map[string][]byte) (space.WriteResult, error) {
	homeDir, err := files.EnsureFolder(ctx, "/"+string(c.Kind))
	if err != nil {
		return space.WriteResult{}, err
	}
	prefixed := map[string][]byte{}
	for name, value := range props {
		prefixed[personalPropPrefix(c.NodeID)+name] = value
	}
	return files.SetProps(ctx, homeDir, prefixed, space.WriteOptions{})
}
