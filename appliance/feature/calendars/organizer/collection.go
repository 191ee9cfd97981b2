package organizer

import (
	"cmp"
	"context"
	"errors"
	"hash/fnv"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/catalog"
)

// CollectionKind distinguishes calendars from address books. Its value is the name of the top-level
// folder that contains them.
type CollectionKind string

// The kinds of collection.
const (
	KindCalendar    CollectionKind = space.CalendarsFolder
	KindAddressBook CollectionKind = space.ContactsFolder
)

// FileExtension returns the file extension for items of this kind.
func (k CollectionKind) FileExtension() string {
	if k == KindAddressBook {
		return ".vcf"
	}
	return ".ics"
}

// DefaultCollectionName is the name of the collection that every user starts with. It is the same
// in every language, so that two houses that create it concurrently create the same collection.
const DefaultCollectionName = "Personal"

// Names of the collection properties that this package interprets. Their values are plain text.
const (
	TitleProp     = "organizer.title"
	ColourProp    = "organizer.colour" // "#RRGGBB" or "#RRGGBBAA"
	SortOrderProp = "organizer.order"  // a number; the lowest sorts first
	// SupportedComponentsProp holds the component types for which a calendar was created, separated by
	// spaces.
	SupportedComponentsProp = "caldav.components"
)

// Collection is a calendar or an address book, as one user sees it.
type Collection struct {
	Kind CollectionKind
	// Name identifies the collection among those of the user, and is not meant for display. For the
	// owner it is the name of the collection's folder.
	Name string
	// Files is the owner's entire space, with the user's rights to the collection. It must be used
	// only below Path, which is the path of the collection's folder.
	Files *space.FS
	Path  string
	// NodeID identifies the collection's folder. It is the same for all users.
	NodeID catalog.NodeID
	// Title is the display name.
	Title string
	// Colour is always "#" followed by six hex digits, whatever value is stored.
	Colour string
	// Props are the collection's stored properties.
	Props map[string][]byte
	// Access is what the user may do with the collection.
	Access Access

	// The following fields are set only for a member of a shared collection.

	Owner User
	// OwnerHasLeft is true if the owner's account was removed. The members then keep their access
	// for as long as the circle stores the owner's files.
	OwnerHasLeft bool
	// SharedAt is when the user became a member.
	SharedAt time.Time
	// IsUnavailable is true if the owner's space cannot be read at the moment. Files is then nil.
	IsUnavailable bool

	sortOrder int
	etag      string
}

// SupportedComponents returns the iCalendar component types, such as VEVENT or VTODO, for which a
// calendar is intended. Clients use the list to decide whether to offer the calendar for events or
// tasks. The server does not enforce it and stores components of any type.
func (c Collection) SupportedComponents() []string {
	all := []string{"VEVENT", "VTODO", "VJOURNAL"}
	chosen := slices.DeleteFunc(slices.Clone(all), func(s string) bool { return !strings.Contains(string(c.Props[SupportedComponentsProp]), s) })
	if len(chosen) == 0 {
		return all
	}
	return chosen
}

// collectionFromInfo returns the owner's view of the collection in a folder of files.
func collectionFromInfo(files *space.FS, kind CollectionKind, info space.Info) Collection {
	c := Collection{Kind: kind, Name: info.Name, Files: files, Path: info.Path, NodeID: info.NodeID, Access: AccessOwner, etag: info.ETag()}
	c.applyProps(info.Props)
	return c
}

// applyProps sets c.Props and the fields that are derived from it.
func (c *Collection) applyProps(props map[string][]byte) {
	order, err := strconv.Atoi(string(props[SortOrderProp]))
	if err != nil {
		order = math.MaxInt
	}
	c.Props, c.sortOrder = props, order
	c.Title, c.Colour = cmp.Or(string(props[TitleProp]), c.Name), collectionColour(c.Name, string(props[ColourProp]))
}

// Colours returns the standard colours of collections. The first is that of the default collection.
func Colours() []string {
	return []string{"#B5402A", "#2A6FB5", "#2E7D4F", "#8A4FB0", "#B06A12", "#167C85", "#B03A73"}
}

// isColour reports whether text starts with "#" and six hex digits.
func isColour(text string) bool {
	return len(text) >= 7 && text[0] == '#' && strings.Trim(text[1:7], "0123456789abcdefABCDEF") == ""
}

// collectionColour returns the stored colour. If that is invalid, it derives a colour from the name.
func collectionColour(name, stored string) string {
	if isColour(stored) {
		return stored[:7]
	}
	if name == DefaultCollectionName {
		return Colours()[0]
	}
	h := fnv.New32a()
	h.Write([]byte(name))
	others := Colours()[1:]
	return others[h.Sum32()%uint32(len(others))]
}

// EnsureCollectionsFolder returns the folder that contains the collections of a kind, and creates it if
// necessary.
func (o *Organizer) EnsureCollectionsFolder(ctx context.Context, files *space.FS, kind CollectionKind) (space.Info, error) {
	homeDir, err := files.EnsureFolder(ctx, "/"+string(kind))
	if err != nil {
		return space.Info{}, err
	}
	return files.Stat(ctx, homeDir)
}

// Collections returns the calendars or the address books of the user whose space is files: first
// the user's own, and then those that others share with the user.
func (o *Organizer) Collections(ctx context.Context, files *space.FS, kind CollectionKind) ([]Collection, error) {
	own, err := o.OwnCollections(ctx, files, kind)
	if err != nil {
		return nil, err
	}
	return o.appendShared(ctx, own, files, kind)
}

// ListCollections is like [Organizer.Collections], but never creates the default collection.
func (o *Organizer) ListCollections(ctx context.Context, files *space.FS, kind CollectionKind) ([]Collection, error) {
	own, err := OwnCollections(ctx, files, kind)
	if err != nil {
		return nil, err
	}
	return o.appendShared(ctx, own, files, kind)
}

// OwnCollections is like [Organizer.ListCollections], without those that other users share.
func OwnCollections(ctx context.Context, files *space.FS, kind CollectionKind) (own []Collection, _ error) {
	home, err := findCollectionsFolder(ctx, files, kind)
	if err == nil {
		own, err = listCollections(ctx, files, kind, home.Path)
	}
	return own, ignoreError(err, space.ErrNotFound)
}

// findCollectionsFolder is like [Organizer.EnsureCollectionsFolder], but returns
// [space.ErrNotFound] instead of creating the folder. The folder's name may differ in case, and it
// has a number if a file has the usual name.
func findCollectionsFolder(ctx context.Context, files *space.FS, kind CollectionKind) (space.Info, error) {
	if home, err := files.Stat(ctx, "/"+string(kind)); home.IsDir || ignoreError(err, space.ErrNotFound) != nil {
		return home, err
	}
	top, err := files.List(ctx, "/")
	for n := 1; ; n++ {
		name := space.NumberedName(string(kind), n)
		i := slices.IndexFunc(top, func(entry space.Info) bool { return strings.EqualFold(entry.Name, name) })
		if i < 0 {
			return space.Info{}, cmp.Or(err, space.ErrNotFound)
		}
		if top[i].IsDir {
			return top[i], nil
		}
	}
}

func (o *Organizer) appendShared(ctx context.Context, own []Collection, files *space.FS, kind CollectionKind) ([]Collection, error) {
	shared, err := o.SharedCollections(ctx, files, kind)
	sortCollections(shared)
	return append(own, shared...), err
}

// OwnCollections returns the calendars or the address books that the user owns. If there are none,
// it creates the default collection. In that case a user without write access gets an empty list.
func (o *Organizer) OwnCollections(ctx context.Context, files *space.FS, kind CollectionKind) ([]Collection, error) {
	homeDir, err := files.EnsureFolder(ctx, "/"+string(kind))
	if err != nil {
		return nil, ignoreError(err, space.ErrReadOnly)
	}
	all, err := listCollections(ctx, files, kind, homeDir)
	if err != nil || len(all) > 0 {
		return all, err
	}
	if _, err := files.EnsureFolder(ctx, space.Join(homeDir, DefaultCollectionName)); err != nil {
		return nil, ignoreError(err, space.ErrReadOnly)
	}
	return listCollections(ctx, files, kind, homeDir)
}

// ignoreError returns nil if err matches ignored, and err otherwise.
func ignoreError(err, ignored error) error {
	if errors.Is(err, ignored) {
		return nil
	}
	return err
}

func listCollections(ctx context.Context, files *space.FS, kind CollectionKind, homeDir string) (all []Collection, err error) {
	infos, err := files.List(ctx, homeDir)
	for _, info := range infos {
		if info.IsDir && !isHiddenName(info.Name) {
			all = append(all, collectionFromInfo(files, kind, info))
		}
	}
	sortCollections(all)
	return all, err
}

// sortCollections sorts collections in the order that the user chose, and otherwise by title.
func sortCollections(all []Collection) {
	collation.Sort(all, func(c Collection) string { return c.Title })
	slices.SortStableFunc(all, func(a, b Collection) int { return cmp.Compare(a.sortOrder, b.sortOrder) })
}

// isHiddenName reports whether name is that of a hidden file that an operating system creates for
// itself, such as "._a.ics" on macOS.
func isHiddenName(name string) bool { return strings.HasPrefix(name, ".") }

// Collection returns the collection with the given name, or [space.ErrNotFound] if there is none.
func (o *Organizer) Collection(ctx context.Context, files *space.FS, kind CollectionKind, name string) (Collection, error) {
	if folder, ok := parseSharedName(name); ok {
		if c, err := o.sharedCollection(ctx, files, kind, folder); !errors.Is(err, space.ErrNotFound) {
			return c, err
		}
	}
	all, err := o.OwnCollections(ctx, files, kind)
	if err != nil {
		return Collection{}, err
	}
	clean, _ := space.Clean(name)
	if i := slices.IndexFunc(all, func(c Collection) bool { return "/"+c.Name == clean }); i >= 0 {
		return all[i], nil
	}
	return Collection{}, space.ErrNotFound
}

// CreateCollection creates a collection with the given properties. It returns [space.ErrExists] if
// the name is taken.
func (o *Organizer) CreateCollection(ctx context.Context, files *space.FS, kind CollectionKind, name string, props map[string][]byte) (space.WriteResult, error) {
	if space.CheckName(name) != nil || isHiddenName(name) {
		return space.WriteResult{}, space.ErrBadName
	}
	if _, isReserved := parseSharedName(name); isReserved {
		return space.WriteResult{}, space.ErrExists
	}
	homeDir, err := files.EnsureFolder(ctx, "/"+string(kind))
	if err != nil {
		return space.WriteResult{}, err
	}
	a, err := files.Mkdir(ctx, space.Join(homeDir, name), space.WriteOptions{})
	if err != nil || len(props) == 0 {
		return a, err
	}
	return files.SetProps(ctx, a.Info.Path, props, space.WriteOptions{})
}
