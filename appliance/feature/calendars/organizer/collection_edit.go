package organizer

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"strings"

	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/files/space"
	"redhen/provision/text/collation"
)

// ErrInvalidColour means that a colour does not have the form "#RRGGBB".
var ErrInvalidColour = errors.New("organizer: invalid colour")

// AddCollection creates a collection with a title and a colour that a user has entered. An empty
// colour selects a default. Repeating a call with the same title and the same non-empty idempotency
// key creates only one collection.
func (o *Organizer) AddCollection(ctx context.Context, files *space.FS, kind CollectionKind, title, colour, idempotencyKey string) (Collection, error) {
	props, err := titleAndColourProps(title, colour)
	if err != nil {
		return Collection{}, err
	}
	name := newFolderName(title, cmp.Or(idempotencyKey, rand.Text()))
	folder, err := files.EnsureFolder(ctx, "/"+string(kind)+"/"+name)
	if err != nil {
		return Collection{}, err
	}
	if _, err := files.SetProps(ctx, folder, props, space.WriteOptions{}); err != nil {
		return Collection{}, err
	}
	return o.Collection(ctx, files, kind, name)
}

// newFolderName returns a name such as "family-3f9c01d2ab47". Users can recognize it among their
// files, and it needs no escaping in a URL.
func newFolderName(title, key string) string {
	const maxTitleBytes, hashBytes = 30, 12
	words := strings.FieldsFunc(collation.FoldForSearch(title), func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') })
	name := strings.Join(words, "-")
	return strings.TrimPrefix(name[:min(len(name), maxTitleBytes)]+"-"+contentline.HashLines(key, title)[:hashBytes], "-")
}

// UpdateCollection sets a title and a colour that a user has entered, in the same way as
// [Organizer.SetCollectionProps]. An empty colour leaves the colour unchanged.
func (o *Organizer) UpdateCollection(ctx context.Context, files *space.FS, c Collection, title, colour string) error {
	props, err := titleAndColourProps(title, colour)
	if err != nil {
		return err
	}
	// An unchanged value is not stored, so that a member keeps following the owner's choice.
	if title == c.Title {
		delete(props, TitleProp)
	}
	if colour == c.Colour {
		delete(props, ColourProp)
	}
	if len(props) > 0 {
		_, err = o.SetCollectionProps(ctx, files, c, props)
	}
	return err
}

func titleAndColourProps(title, colour string) (map[string][]byte, error) {
	title, err := sharedspace.CleanTitle(title)
	switch {
	case err != nil:
		return nil, err
	case colour == "":
		return map[string][]byte{TitleProp: []byte(title)}, nil
	case len(colour) != len("#RRGGBB") || !isColour(colour):
		return nil, ErrInvalidColour
	}
	return map[string][]byte{TitleProp: []byte(title), ColourProp: []byte(colour)}, nil
}

// SetCollectionProps changes properties of a collection for the user whose space is files. A nil
// value removes a property. Members see the owner's properties unless they have set their own, and
// a member's properties are visible to nobody else.
func (o *Organizer) SetCollectionProps(ctx context.Context, files *space.FS, c Collection, props map[string][]byte) (space.WriteResult, error) {
	if !c.IsOwn() {
		return writePersonalProps(ctx, files, c, props)
	}
	return files.SetProps(ctx, c.Path, props, space.WriteOptions{})
}

// DeleteCollection moves a collection to the trash if the user whose space is files owns it. A
// member leaves the collection instead, regardless of ifMatch.
func (o *Organizer) DeleteCollection(ctx context.Context, files *space.FS, c Collection, ifMatch []string) (space.WriteResult, error) {
	switch {
	case c.IsOwn():
		return files.Remove(ctx, c.Path, space.WriteOptions{IfMatch: ifMatch})
	case files.ReadOnly():
		return space.WriteResult{}, space.ErrReadOnly
	case c.IsUnavailable:
		return space.WriteResult{}, space.ErrUnreachable
	}
	return o.leave(ctx, c, files.Account())
}
