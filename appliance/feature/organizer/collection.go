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

	"redhen/appliance/files/space"
	"redhen/provision/text/collation"
)

// Kind tells calendars from address books. It is the name of the folder that they are in.
type Kind string

// The kinds.
const (
	Calendar Kind = "Calendars"
	Book     Kind = "Contacts"
)

// Ending is that of the kind's files.
func (k Kind) Ending() string {
	if k == Book {
		return ".vcf"
	}
	return ".ics"
}

// Personal is the name of the collection that everybody has at first, in every language:
// two houses that make it at once make the same.
const Personal = "Personal"

// The stored properties of a collection that have a meaning here; their values are plain text.
const (
	TitleProp  = "organizer.title"
	ColourProp = "organizer.colour" // "#RRGGBB" or "#RRGGBBAA"
	OrderProp  = "organizer.order"  // a number; the lowest comes first
)

// Collection is a calendar or an address book.
type Collection struct {
	Kind Kind
	// Name is that of its folder, Path where that is. Apps choose names that nobody wants to read.
	Name, Path string
	// Title is what people call it.
	Title string
	// Colour is "#" and six hex digits, whatever is stored.
	Colour string
	// Props are its stored properties.
	Props map[string][]byte

	order int
	etag  string
}

func collectionOf(kind Kind, info space.Info) Collection {
	order, err := strconv.Atoi(string(info.Props[OrderProp]))
	if err != nil {
		order = math.MaxInt
	}
	return Collection{Kind: kind, Name: info.Name, Path: info.Path, Title: cmp.Or(string(info.Props[TitleProp]), info.Name),
		Colour: colourOf(info), Props: info.Props, order: order, etag: info.ETag()}
}

// colourOf returns the stored colour, or else one that follows from the name.
func colourOf(info space.Info) string {
	if c := string(info.Props[ColourProp]); len(c) >= 7 && c[0] == '#' && strings.Trim(c[1:7], "0123456789abcdefABCDEF") == "" {
		return c[:7]
	}
	if info.Name == Personal {
		return "#B5402A"
	}
	h := fnv.New32a()
	h.Write([]byte(info.Name))
	colours := []string{"#2A6FB5", "#2E7D4F", "#8A4FB0", "#B06A12", "#167C85", "#B03A73"}
	return colours[h.Sum32()%uint32(len(colours))]
}

// Home returns the folder that the collections of a kind are in, and makes it if need be.
func (o *Organizer) Home(ctx context.Context, files *space.FS, kind Kind) (space.Info, error) {
	top, err := files.ArriveFolder(ctx, "/"+string(kind))
	if err != nil {
		return space.Info{}, err
	}
	return files.Stat(ctx, top)
}

// Collections returns the calendars or the address books, in the order that the person gave them, else by
// their titles. Where there is none it makes Personal; who may not write then gets none.
func (o *Organizer) Collections(ctx context.Context, files *space.FS, kind Kind) ([]Collection, error) {
	top, err := files.ArriveFolder(ctx, "/"+string(kind))
	if err != nil {
		return nil, unless(err, space.ErrReadOnly)
	}
	all, err := collectionsIn(ctx, files, kind, top)
	if err != nil || len(all) > 0 {
		return all, err
	}
	if _, err := files.ArriveFolder(ctx, space.Join(top, Personal)); err != nil {
		return nil, unless(err, space.ErrReadOnly)
	}
	return collectionsIn(ctx, files, kind, top)
}

// unless returns err, or nil when it is a harmless one.
func unless(err, harmless error) error {
	if errors.Is(err, harmless) {
		return nil
	}
	return err
}

func collectionsIn(ctx context.Context, files *space.FS, kind Kind, top string) (all []Collection, err error) {
	infos, err := files.List(ctx, top)
	for _, info := range infos {
		if info.Dir && !hidden(info.Name) {
			all = append(all, collectionOf(kind, info))
		}
	}
	collation.Sort(all, func(c Collection) string { return c.Title })
	slices.SortStableFunc(all, func(a, b Collection) int { return cmp.Compare(a.order, b.order) })
	return all, err
}

// hidden reports whether a name is one that computers make for themselves, such as a Mac's "._a.ics".
func hidden(name string) bool { return strings.HasPrefix(name, ".") }

// Collection returns the one of a name, space.ErrNotFound when there is none.
func (o *Organizer) Collection(ctx context.Context, files *space.FS, kind Kind, name string) (Collection, error) {
	all, err := o.Collections(ctx, files, kind)
	if err != nil {
		return Collection{}, err
	}
	clean, _ := space.Clean(name)
	if i := slices.IndexFunc(all, func(c Collection) bool { return "/"+c.Name == clean }); i >= 0 {
		return all[i], nil
	}
	return Collection{}, space.ErrNotFound
}

// Make makes a collection with these stored properties; space.ErrExists when the name is taken.
func (o *Organizer) Make(ctx context.Context, files *space.FS, kind Kind, name string, props map[string][]byte) (space.Answer, error) {
	if space.CheckName(name) != nil || hidden(name) {
		return space.Answer{}, space.ErrBadName
	}
	top, err := files.ArriveFolder(ctx, "/"+string(kind))
	if err != nil {
		return space.Answer{}, err
	}
	a, err := files.Mkdir(ctx, space.Join(top, name), space.WriteOptions{})
	if err != nil || len(props) == 0 {
		return a, err
	}
	return files.SetProps(ctx, a.Info.Path, props, space.WriteOptions{})
}
