package organizer

import (
	"redhen/appliance/files/budget"

	"context"
	"errors"
	"io"

	"redhen/appliance/feature/organizer/contentline"
	"redhen/appliance/feature/organizer/ical"
	"redhen/appliance/feature/organizer/vcard"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// MaxItem is the most bytes of one event or card: room for a photo as a camera takes it.
const MaxItem = 20 << 20

// maxItemLines is the most lines of one, unfolded: a daily meeting with years of exceptions.
const maxItemLines = 200_000

// A gist is what is remembered of a file. It never changes. That of a file that is no event and no card is empty.
type gist struct {
	uid   string
	event *ical.Event
	card  *vcard.Card
	old   bool // the card is of a version that apps do not take
}

// A version names bytes that never change.
type version struct {
	account ident.AccountID
	kind    Kind
	node    catalog.NodeID
	write   catalog.WriteID
}

// parse returns the one VCALENDAR or VCARD of a file, or a Cause.
func parse(kind Kind, file []byte) (*contentline.Part, error) {
	parts, err := contentline.Read(file, maxItemLines)
	switch {
	case err != nil || len(file) > MaxItem:
		return nil, TooLarge
	case len(parts) == 0 || parts[0].Name != map[Kind]string{Calendar: "VCALENDAR", Book: "VCARD"}[kind]:
		return nil, OtherKind
	case len(parts) > 1:
		return nil, NotOne
	case isCut(parts[0]):
		return nil, CutShort
	}
	return parts[0], nil
}

func isCut(p *contentline.Part) bool {
	for _, inner := range p.Parts {
		if isCut(inner) {
			return true
		}
	}
	return p.Cut
}

// gistOf reads a file; with a Cause comes an empty gist.
func (o *Organizer) gistOf(kind Kind, file []byte) (*gist, error) {
	p, err := parse(kind, file)
	if err != nil {
		return &gist{}, err
	}
	if kind == Book {
		return &gist{uid: p.Get("UID").Text(), card: new(vcard.Read(p)), old: vcard.Old(p)}, nil
	}
	e, err := ical.Read(p, &o.zones)
	if err != nil {
		return &gist{}, NotOne
	}
	return &gist{uid: e.UID, event: e}, nil
}

func (o *Organizer) remembered(files *space.FS, kind Kind, info space.Info) (*gist, bool) {
	return o.gists.Get(version{files.Account(), kind, info.Node, info.Version})
}

func (o *Organizer) remember(files *space.FS, kind Kind, info space.Info, g *gist) {
	weight := 300 + len(g.uid)
	if g.event != nil {
		weight += g.event.Weight
	} else if g.card != nil {
		weight += g.card.Weight()
	}
	o.gists.Add(version{files.Account(), kind, info.Node, info.Version}, g, weight)
}

// load returns the bytes of a file, none of one above MaxItem, and which version they are.
func load(ctx context.Context, files *space.FS, path string) ([]byte, space.Info, error) {
	f, err := files.Open(ctx, path)
	if errors.Is(err, space.ErrIsDirectory) {
		err = space.ErrNotFound
	}
	if err != nil {
		return nil, space.Info{}, err
	}
	defer f.Close()
	if f.Info().Size > MaxItem {
		return nil, f.Info(), nil
	}
	if err := budget.Reserve(ctx, budget.ForText(f.Info().Size)); err != nil {
		return nil, f.Info(), err
	}
	file := make([]byte, f.Info().Size)
	_, err = io.ReadFull(f, file)
	return file, f.Info(), err
}
