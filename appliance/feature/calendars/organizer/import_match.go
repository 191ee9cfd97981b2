package organizer

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/importmerge"
	"redhen/appliance/files/space"
)

// importCollection is a collection with an index of its items.
type importCollection struct {
	Collection
	// pathsByUID has the result of [uidKey] as keys, or the path for an item without a UID.
	pathsByUID map[string]string
}

// storedItemRef is the location of a stored item. The zero value means that there is none.
type storedItemRef struct {
	collection *importCollection
	path       string
}

func (im *importJob) indexCollection(ctx context.Context, c Collection) (*importCollection, error) {
	items, err := im.organizer.Items(ctx, c.Files, c)
	index := &importCollection{c, make(map[string]string, len(items))}
	for _, it := range items {
		index.pathsByUID[cmp.Or(uidKey(it.uid()), it.Path)] = it.Path
	}
	return index, err
}

// find returns the item that the entry with the given UID updates.
func (d *importDestination) find(uid string) storedItemRef {
	for _, c := range d.collections {
		if path := c.pathsByUID[uidKey(uid)]; path != "" {
			return storedItemRef{c, path}
		}
	}
	return d.matches[uid]
}

// matchEntries finds the stored items for the entries that had no UID and whose content is new.
func (im *importJob) matchEntries(ctx context.Context, d *importDestination) error {
	var uids []string
	var entries []importmerge.Identity
	for _, uid := range slices.Sorted(maps.Keys(d.identities)) {
		if d.identities[uid] != nil && d.find(uid).path == "" {
			uids, entries = append(uids, uid), append(entries, *d.identities[uid])
		}
	}
	if len(entries) == 0 {
		return nil
	}
	refs, candidates, err := im.readCandidates(ctx, d)
	if err != nil {
		return err
	}
	d.matches, d.possibleDuplicates = map[string]storedItemRef{}, map[string]bool{}
	for i, pairing := range importmerge.Match(entries, candidates) {
		if pairing.Candidate >= 0 {
			d.matches[uids[i]] = refs[pairing.Candidate]
		} else if pairing.MayBeDuplicate {
			d.possibleDuplicates[uids[i]] = true
		}
	}
	return nil
}

// readCandidates reads the items that an entry without a UID may update. That includes another
// user's collection only if it is the destination.
func (im *importJob) readCandidates(ctx context.Context, d *importDestination) (refs []storedItemRef, all []importmerge.Candidate, _ error) {
	for i, c := range d.collections {
		if i > 0 && !c.IsOwn() {
			continue
		}
		for _, uid := range slices.Sorted(maps.Keys(c.pathsByUID)) {
			it, err := loadStoredItem(ctx, c.Collection, c.pathsByUID[uid])
			if errors.Is(err, space.ErrNotFound) || errors.Is(err, space.ErrContentLost) || err == nil && it.component == nil {
				continue
			} else if err != nil {
				return nil, nil, err
			}
			candidate := importmerge.Candidate{Current: importmerge.Identify(it.component, &im.organizer.timeZoneCache), Imported: it.state.History.Identity}
			if it.isLegacyImport(c.Kind) && len(uid) == len(contentline.HashLines()) {
				candidate.Imported = candidate.Current
			}
			_, candidate.IsTaken = d.identities[uid]
			refs, all = append(refs, storedItemRef{c, it.Path}), append(all, candidate)
		}
	}
	return refs, all, nil
}

// storedItem is one version of the file of an item.
type storedItem struct {
	space.Info
	file      []byte
	component *contentline.Component // nil if the file is not an item
	uid       string
	state     importState
}

func loadStoredItem(ctx context.Context, c Collection, path string) (storedItem, error) {
	file, info, err := loadFile(ctx, c.Files, path)
	it := storedItem{Info: info, file: file, state: importStateOf(info)}
	if it.component, _ = parseItem(c.Kind, file); it.component != nil { // callers handle a nil component
		it.uid = entryComponent(it.component).FirstProperty("UID").Text()
	}
	return it, err
}

// importedFileName derives the name of a new item from its UID, so that two houses that import the
// same export create the same files.
func importedFileName(kind CollectionKind, uid string) string {
	return contentline.HashLines(uid) + kind.FileExtension()
}

// isLegacyImport reports whether the item was imported by a release that stored no importState.
func (it storedItem) isLegacyImport(kind CollectionKind) bool {
	return it.Props[importStateProp] == nil && it.Name == importedFileName(kind, it.uid)
}

// isUneditedLegacyImport reports whether such a release imported the item from an earlier version
// of the entry, and nobody has changed the item since.
func (it storedItem) isUneditedLegacyImport(ctx context.Context, c Collection, e importEntry) bool {
	if !it.isLegacyImport(c.Kind) {
		return false
	}
	if e.HasDerivedUID {
		original := entryComponent(it.component).Clone()
		original.RemoveProperties("UID")
		return original.ContentHash() == it.uid
	}
	versions, err := c.Files.Versions(ctx, it.Path)
	return err == nil && len(versions) <= 1 && it.ModTime.Sub(it.CreatedAt).Abs() < time.Minute // old versions expire
}
