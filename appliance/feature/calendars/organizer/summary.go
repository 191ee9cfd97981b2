package organizer

import (
	"redhen/appliance/files/budget"

	"context"
	"errors"
	"io"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/ical"
	"redhen/appliance/feature/calendars/organizer/vcard"
	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// MaxItemBytes is the maximum size of one event or contact. It leaves room for a photo at full
// camera resolution.
const MaxItemBytes = 20 << 20

// maxItemLines is the maximum number of unfolded lines in one item. It allows for a daily meeting
// with years of exceptions.
const maxItemLines = 200_000

// itemSummary is the parsed, cached form of a file. It is immutable. The summary of a file that is
// neither an event nor a contact is empty.
type itemSummary struct {
	uid          string
	event        *ical.Event
	card         *vcard.Card
	isLegacyCard bool // the vCard version is one that clients do not accept
	isPrivate    bool // the item is withheld from users who may only view its calendar

	span ical.Span // of an event
}

// versionKey identifies one version of a file, whose content never changes.
type versionKey struct {
	space   space.Identity
	kind    CollectionKind
	nodeID  catalog.NodeID
	writeID catalog.WriteID
}

// parseItem returns the single VCALENDAR or VCARD in a file. Its error is a [RejectReason].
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
	return p.IsEndLineMissing
}

// summarize parses a file into its summary. On failure it returns an empty summary and a
// [RejectReason].
func (o *Organizer) summarize(kind CollectionKind, file []byte) (*itemSummary, error) {
	p, err := parseItem(kind, file)
	if err != nil {
		return &itemSummary{}, err
	}
	if kind == KindAddressBook {
		return &itemSummary{uid: p.FirstProperty("UID").Text(), card: new(vcard.ParseCard(p)), isLegacyCard: vcard.IsLegacyVersion(p)}, nil
	}
	e, err := ical.ParseEvent(p, &o.timeZoneCache)
	if err != nil {
		return &itemSummary{}, ReasonNotSingleItem
	}
	return &itemSummary{uid: e.UID, event: e, isPrivate: hasPrivateEntry(p), span: e.Span()}, nil
}

func (o *Organizer) cachedSummary(files *space.FS, kind CollectionKind, info space.Info) (*itemSummary, bool) {
	return o.summaryCache.Get(versionKey{files.Identity(), kind, info.NodeID, info.VersionID})
}

func (o *Organizer) cacheSummary(files *space.FS, kind CollectionKind, info space.Info, g *itemSummary) {
	o.summaryCache.Add(versionKey{files.Identity(), kind, info.NodeID, info.VersionID}, g, g.memorySize())
}

// memorySize returns the approximate number of bytes that a cached summary uses.
func (g *itemSummary) memorySize() int {
	size := 300 + len(g.uid)
	if g.event != nil {
		size += g.event.MemorySize
	} else if g.card != nil {
		size += g.card.MemorySize()
	}
	return size
}

// loadFile returns the content of a file and the version that was read. The content is nil if the
// file is larger than MaxItemBytes.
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
