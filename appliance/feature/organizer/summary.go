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

// MaxItemBytes is the most bytes of one event or card: room for a photo as a camera takes it.
const MaxItemBytes = 20 << 20

// maxItemLines is the most lines of one, unfolded: a daily meeting with years of exceptions.
const maxItemLines = 200_000

// A gist is what is remembered of a file. It never changes. That of a file that is no event and no card is empty.
type itemSummary struct {
	uid          string
	event        *ical.Event
	card         *vcard.Card
	isLegacyCard bool // the card is of a version that apps do not take
}

// A version names bytes that never change.
type versionKey struct {
	account ident.AccountID
	kind    CollectionKind
	node    catalog.NodeID
	writeID catalog.WriteID
}

// parseItem returns the one VCALENDAR or VCARD of a file, or a Cause.
func parseItem(kind CollectionKind, file []byte) (*contentline.Component, error) {
	parts, err := contentline.Parse(file, maxItemLines)
	switch {
	case err != nil || len(file) > MaxItemBytes:
		return nil, ReasonTooLarge
	case len(parts) == 0 || parts[0].Name != map[CollectionKind]string{KindCalendar: "VCALENDAR", KindAddressBook: "VCARD"}[kind]:
		return nil, ReasonWrongFormat
	case len(parts) > 1:
		return nil, ReasonNotSingleItem
	case isTruncated(parts[0]):
		return nil, ReasonTruncated
	}
	return parts[0], nil
}

func isTruncated(p *contentline.Component) bool {
	for _, inner := range p.Children {
		if isTruncated(inner) {
			return true
		}
	}
	return p.Truncated
}

// summarize reads a file; with a Cause comes an empty gist.
func (o *Organizer) summarize(kind CollectionKind, file []byte) (*itemSummary, error) {
	p, err := parseItem(kind, file)
	if err != nil {
		return &itemSummary{}, err
	}
	if kind == KindAddressBook {
		return &itemSummary{uid: p.Get("UID").Text(), card: new(vcard.ParseCard(p)), isLegacyCard: vcard.IsLegacyVersion(p)}, nil
	}
	e, err := ical.ParseEvent(p, &o.zones)
	if err != nil {
		return &itemSummary{}, ReasonNotSingleItem
	}
	return &itemSummary{uid: e.UID, event: e}, nil
}

func (o *Organizer) cachedSummary(files *space.FS, kind CollectionKind, info space.Info) (*itemSummary, bool) {
	return o.summaryCache.Get(versionKey{files.Account(), kind, info.NodeID, info.Version})
}

func (o *Organizer) cacheSummary(files *space.FS, kind CollectionKind, info space.Info, g *itemSummary) {
	weight := 300 + len(g.uid)
	if g.event != nil {
		weight += g.event.MemorySize
	} else if g.card != nil {
		weight += g.card.MemorySize()
	}
	o.summaryCache.Add(versionKey{files.Account(), kind, info.NodeID, info.Version}, g, weight)
}

// loadFile returns the bytes of a file, none of one above MaxItemBytes, and which version they are.
func loadFile(ctx context.Context, files *space.FS, path string) ([]byte, space.Info, error) {
	f, err := files.Open(ctx, path)
	if errors.Is(err, space.ErrIsDirectory) {
		err = space.ErrNotFound
	}
	if err != nil {
		return nil, space.Info{}, err
	}
	defer f.Close()
	if f.Info().Size > MaxItemBytes {
		return nil, f.Info(), nil
	}
	if err := budget.Reserve(ctx, budget.EstimateParseMemory(f.Info().Size)); err != nil {
		return nil, f.Info(), err
	}
	file := make([]byte, f.Info().Size)
	_, err = io.ReadFull(f, file)
	return file, f.Info(), err
}
