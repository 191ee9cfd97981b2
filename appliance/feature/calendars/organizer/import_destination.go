package organizer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/image/colornames"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/importmerge"
	"redhen/appliance/files/space"
)

const (
	// maxSingleEventCalendars is the number of files with one event above which a zip archive is
	// taken to hold one file per event instead of one per calendar.
	maxSingleEventCalendars = 4
)

// Properties of a calendar that an import has created.
const (
	createdByImportProp = "organizer.created-by-import" // the ID of the import, a space and the title
	importSourceIDProp  = "organizer.import-source"     // X-WR-RELCALID
)

var (
	titleNumberPattern   = regexp.MustCompile(` \(\d+\)$`)
	importColourPattern  = regexp.MustCompile(`^#[[:xdigit:]]{6}([[:xdigit:]]{2})?$`)
	generatedNamePattern = regexp.MustCompile(`^\d+$|[[:xdigit:]]{8}`)
)

// sourceKey distinguishes the calendars in an upload. All contacts share one key.
type sourceKey struct {
	kind                       CollectionKind
	zipPath, title, id, colour string
}

// importSource is one calendar of an upload, or all its contacts.
type importSource struct {
	sourceKey
	// identities has the UID of each entry as a key. The value is nil unless the UID is derived.
	identities map[string]*importmerge.Identity
	// startsWithInvitation is true if the first entry is a message, or has the title of its calendar
	// as in the file that a booking site offers for one event.
	startsWithInvitation bool
	destination          *importDestination
}

// importDestination says where the entries of one or more sources are stored.
type importDestination struct {
	// sourceKey describes the calendar to find or create. Without a title it is the default one.
	sourceKey
	identities map[string]*importmerge.Identity
	// collections are searched for existing items. The first one receives the new items.
	collections []*importCollection
	// matches and possibleDuplicates have derived UIDs as keys.
	matches            map[string]storedItemRef
	possibleDuplicates map[string]bool
}

// surveyBatch records the entries during the first pass over the file.
func (im *importJob) surveyBatch(key sourceKey, entries []importEntry) error {
	if im.entryCount += len(entries); im.entryCount > MaxImportEntries {
		return ReasonTooManyEntries
	}
	s := im.sourcesByKey[key]
	if s == nil {
		s = &importSource{sourceKey: key, identities: map[string]*importmerge.Identity{}, startsWithInvitation: entries[0].Method != "" || entries[0].title == key.title}
		im.sourcesByKey[key], im.sources = s, append(im.sources, s)
	}
	for _, e := range entries {
		im.hasFollowUps = im.hasFollowUps || e.isFollowUp()
		if s.identities[uidKey(e.uid)] = nil; e.HasDerivedUID {
			s.identities[e.uid] = new(importmerge.Identify(e.Component, &im.organizer.timeZoneCache))
		}
	}
	return nil
}

// uidKey shortens a very long UID for use as a map key.
func uidKey(uid string) string {
	if len(uid) > 64 {
		return contentline.HashLines(uid)
	}
	return uid
}

// groupSources gives each source of a kind its destination, and returns the destinations.
func (im *importJob) groupSources(kind CollectionKind, isChosen bool) (all []*importDestination) {
	sources := slices.DeleteFunc(slices.Clone(im.sources), func(s *importSource) bool { return s.kind != kind })
	singles := len(slices.DeleteFunc(slices.Clone(sources), func(s *importSource) bool { return len(s.identities) > 1 }))
	byKey := map[sourceKey]*importDestination{}
	for _, s := range sources {
		key := s.destinationKey(len(sources) > 1, singles > maxSingleEventCalendars)
		if isChosen || key.title == "" {
			key = sourceKey{}
		}
		if byKey[key] == nil {
			byKey[key] = &importDestination{sourceKey: key, identities: map[string]*importmerge.Identity{}}
			all = append(all, byKey[key])
		}
		s.destination = byKey[key]
		maps.Copy(s.destination.identities, s.identities)
		s.identities = nil
	}
	return all
}

// destinationKey describes the calendar that a source belongs to. In a zip archive, a calendar
// without a title is named after its file, and files with one event each after their folder.
func (s *importSource) destinationKey(hasSiblings, hasFilePerEvent bool) sourceKey {
	key, isSingle := s.sourceKey, len(s.identities) == 1
	folder, name := path.Split(strings.TrimSuffix(s.zipPath, path.Ext(s.zipPath)))
	switch {
	case isSingle && s.startsWithInvitation && s.colour == "":
		return sourceKey{}
	case isSingle && (hasFilePerEvent || s.title == "" && generatedNamePattern.MatchString(name)):
		_, name = path.Split(strings.TrimSuffix(folder, "/"))
		key.zipPath, key.id, key.title = folder, "", cmp.Or(s.title, name)
	case hasSiblings:
		key.title = cmp.Or(s.title, name)
	}
	key.title = strings.Join(strings.Fields(strings.ToValidUTF8(key.title[:min(len(key.title), 200)], "")), " ")
	return key
}

// chooseDestinations finds or creates the collections for the entries of a kind.
func (im *importJob) chooseDestinations(ctx context.Context, kind CollectionKind) error {
	chosen := map[CollectionKind]string{KindCalendar: im.target.Calendar, KindAddressBook: im.target.AddressBook}[kind]
	destinations := im.groupSources(kind, chosen != "")
	if len(destinations) == 0 {
		return nil
	}
	if len(destinations) > MaxImportedCollections {
		return ReasonTooManyCollections
	}
	existing, err := im.openCollections(ctx, kind, chosen)
	if err != nil {
		return err
	}
	assignExistingCalendars(destinations, existing)
	for _, d := range destinations {
		if d.collections == nil {
			c, err := im.createCalendar(ctx, d.sourceKey, existing)
			if err != nil {
				return err
			}
			d.collections = []*importCollection{c}
		}
		if err := im.matchEntries(ctx, d); err != nil {
			return err
		}
	}
	return nil
}

// openCollections indexes the chosen collection, or else all that the user may edit. The default
// collection comes first, followed by the user's other collections.
func (im *importJob) openCollections(ctx context.Context, kind CollectionKind, chosen string) (indexed []*importCollection, err error) {
	all := make([]Collection, 1)
	if chosen != "" {
		all[0], err = im.organizer.Collection(ctx, im.userFiles, kind, chosen)
	} else {
		all, err = im.organizer.Collections(ctx, im.userFiles, kind)
	}
	all = slices.DeleteFunc(all, func(c Collection) bool { return !c.CanEdit() })
	if err != nil || len(all) == 0 {
		return nil, cmp.Or(err, space.ErrReadOnly)
	}
	rank := func(c Collection) int {
		return slices.Index([]bool{c.Name == DefaultCollectionName, c.IsOwn(), true}, true)
	}
	slices.SortStableFunc(all, func(a, b Collection) int { return rank(a) - rank(b) })
	for _, c := range all {
		index, err := im.indexCollection(ctx, c)
		if err != nil {
			return nil, err
		}
		indexed = append(indexed, index)
	}
	return indexed, nil
}

// assignExistingCalendars gives each destination the existing calendar that it continues, if there
// is one. Calendars with equal titles are told apart by the events that they hold.
func assignExistingCalendars(destinations []*importDestination, existing []*importCollection) {
	taken := map[*importCollection]bool{}
	for _, fits := range []func(*importDestination, *importCollection) bool{
		func(d *importDestination, c *importCollection) bool {
			return !taken[c] && d.hasTitleOf(c) && d.storedShare(c) > 0.5
		},
		func(d *importDestination, c *importCollection) bool {
			return !taken[c] && d.hasTitleOf(c) && d.storedShare(c) > 0
		},
		func(d *importDestination, c *importCollection) bool {
			id := string(c.Props[importSourceIDProp])
			return !taken[c] && d.hasTitleOf(c) && c.IsOwn() && (id == "" || d.id == "" || id == d.id)
		},
		// The calendar was renamed, or an earlier import put its events into another one. New events
		// must not end up in someone else's calendar on such a guess.
		func(d *importDestination, c *importCollection) bool {
			return !taken[c] && (c.IsOwn() && d.storedShare(c) > 0.5 || d.storedShare(c) == 1)
		},
	} {
		for _, d := range destinations {
			if d.title == "" {
				d.collections = existing
			}
			if i := slices.IndexFunc(existing, func(c *importCollection) bool { return d.collections == nil && fits(d, c) }); i >= 0 {
				d.collections, taken[existing[i]] = existing[i:i+1], d.hasTitleOf(existing[i])
			}
		}
	}
}

func (d *importDestination) hasTitleOf(c *importCollection) bool {
	return strings.EqualFold(c.Title, d.title) || c.Name == folderNameForTitle(d.title) ||
		c.Props[createdByImportProp] != nil && titleNumberPattern.ReplaceAllString(c.Name, "") == folderNameForTitle(d.title)
}

// storedShare returns the fraction of the entries whose UID the collection has.
func (d *importDestination) storedShare(c *importCollection) float64 {
	n := 0
	for uid := range d.identities {
		if c.pathsByUID[uid] != "" {
			n++
		}
	}
	return float64(n) / float64(len(d.identities))
}

func folderNameForTitle(title string) string {
	name := strings.TrimLeft(space.SanitizePath(strings.ReplaceAll(title, "/", "-")), ". ")
	if space.CheckName(name) != nil || strings.HasPrefix(name, sharedNamePrefix) {
		return "Imported"
	}
	return name
}

// createCalendar creates a calendar, and numbers its title if another calendar has the same one.
// The folder is named after the title, so that two houses that import one file create the same
// folder.
func (im *importJob) createCalendar(ctx context.Context, key sourceKey, existing []*importCollection) (*importCollection, error) {
	for n, suffix := 2, ""; ; n, suffix = n+1, fmt.Sprintf(" (%d)", n) {
		name, title := folderNameForTitle(key.title)+suffix, key.title+suffix
		if slices.ContainsFunc(existing, func(c *importCollection) bool { return c.Title == title }) {
			continue
		}
		props := map[string][]byte{TitleProp: []byte(title), createdByImportProp: []byte(im.stamp.ID + " " + title),
			ColourProp: []byte(importedColour(key.colour)), importSourceIDProp: []byte(key.id)}
		maps.DeleteFunc(props, func(_ string, value []byte) bool { return len(value) == 0 })
		written, err := im.organizer.CreateCollection(ctx, im.userFiles, KindCalendar, name, props)
		if errors.Is(err, space.ErrExists) || errors.Is(err, space.ErrNameCollision) {
			continue
		}
		if err != nil {
			return nil, err
		}
		c, err := im.organizer.Collection(ctx, im.userFiles, KindCalendar, written.Info.Name)
		return &importCollection{Collection: c, pathsByUID: map[string]string{}}, err
	}
}

// importedColour converts hex digits or a CSS colour name (RFC 7986 §5.9) to a value for
// ColourProp.
func importedColour(text string) string {
	if c, ok := colornames.Map[strings.ToLower(text)]; ok {
		return fmt.Sprintf("#%02X%02X%02X", c.R, c.G, c.B)
	}
	return importColourPattern.FindString(text)
}
