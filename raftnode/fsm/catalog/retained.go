package catalog

import (
	"encoding/binary"
	"iter"
	"slices"

	"redhen/raftnode/storage/manifest"
)

// ProtectionPeriod is how long content is protected after it has been removed or replaced: 14 days,
// in milliseconds of catalog time. Neither a full disk nor a program may purge it in that period.
const ProtectionPeriod = 14 * millisPerDay

// RetentionMinFormatLevel is the format level from which trash entries can be hidden and old
// versions can be purged.
const RetentionMinFormatLevel = 4

// RetainedKind selects what a [RetainedQuery] returns. The numeric values are sent between boxes.
type RetainedKind uint8

// The kinds of a [RetainedQuery].
const (
	RetainedTotals   RetainedKind = 1 // only the totals
	RetainedListed   RetainedKind = 2 // the trash entries that [View.ListTrash] lists
	RetainedHidden   RetainedKind = 3 // the trash entries that HideTrash has hidden
	RetainedVersions RetainedKind = 4 // the old versions of files
)

// RetainedQuery asks about content that is no longer current but is still stored.
type RetainedQuery struct {
	Kind RetainedKind `cbor:"1,keyasint"`
	// Until, if it is not zero, excludes what was removed or replaced after that catalog time.
	Until int64 `cbor:"2,keyasint,omitempty"`
	// SkipProtected excludes what is within its [ProtectionPeriod].
	SkipProtected bool   `cbor:"3,keyasint,omitempty"`
	Cursor        []byte `cbor:"4,keyasint,omitempty"` // Next of the previous page
}

// RetainedPage answers a [RetainedQuery].
type RetainedPage struct {
	Refs  []TrashRef    `cbor:"1,keyasint,omitempty"` // at most MaxPurgeRefs
	Next  []byte        `cbor:"2,keyasint,omitempty"` // nil on the last page
	Usage RetainedUsage `cbor:"3,keyasint,omitzero"`  // only for RetainedTotals
}

// RetainedUsage holds the sizes of the files in the trash and of old versions. Like [Stats], it
// counts shared chunks once for each file.
type RetainedUsage struct {
	CatalogTime  int64 `cbor:"1,keyasint,omitempty"` // of the last write that the totals include
	ListedBytes  int64 `cbor:"2,keyasint,omitempty"`
	HiddenBytes  int64 `cbor:"3,keyasint,omitempty"`
	HiddenCount  int   `cbor:"4,keyasint,omitempty"` // hidden trash entries
	VersionBytes int64 `cbor:"5,keyasint,omitempty"` // in a bucket, the size of the object history
}

// TotalBytes returns the size of everything that is retained.
func (u RetainedUsage) TotalBytes() int64 { return u.ListedBytes + u.HiddenBytes + u.VersionBytes }

// RetainedUsage returns the totals of the retained content. It reads the whole trash.
func (v View) RetainedUsage() RetainedUsage {
	m := v.readMeta()
	u := RetainedUsage{CatalogTime: m.CatalogTime, VersionBytes: m.Stats.RetainedBytes}
	for k, b := range v.Reader.Scan([]byte{tableTrash}, nil) {
		var r TrashEntry
		decode(k, b, &r)
		u.VersionBytes -= r.Entry.Size
		total := &u.ListedBytes
		if r.IsHidden {
			total, u.HiddenCount = &u.HiddenBytes, u.HiddenCount+1
		}
		for _, file := range v.walkFiles(r.Entry) {
			*total += file.Size
		}
	}
	return u
}

// QueryRetained answers q at the catalog time now.
func (v View) QueryRetained(q RetainedQuery, now int64) (page RetainedPage) {
	if q.Kind == RetainedTotals {
		return RetainedPage{Usage: v.RetainedUsage()}
	}
	until := max(now, v.readMeta().CatalogTime)
	if q.SkipProtected {
		until -= ProtectionPeriod
	}
	if q.Until != 0 {
		until = min(until, q.Until)
	}
	refs := v.trashRefs(q.Cursor, until, q.Kind == RetainedHidden)
	if q.Kind == RetainedVersions {
		refs = v.versionRefs(q.Cursor, until)
	}
	for key, ref := range refs {
		if len(page.Refs) == MaxPurgeRefs {
			page.Next = slices.Clone(key)
			break
		}
		page.Refs = append(page.Refs, ref)
	}
	return page
}

// trashRefs yields the hidden or the listed trash entries that were removed until the given catalog
// time, with their keys. It starts at the key from.
func (v View) trashRefs(from []byte, until int64, hidden bool) iter.Seq2[[]byte, TrashRef] {
	return func(yield func([]byte, TrashRef) bool) {
		for k, b := range v.Reader.Scan([]byte{tableTrash}, from) {
			var r TrashEntry
			decode(k, b, &r)
			if r.RemovedAt <= until && r.IsHidden == hidden && !yield(k, v.refOf(r)) {
				return
			}
		}
	}
}

// refOf returns the reference to a trash entry as it is stored.
func (v View) refOf(r TrashEntry) TrashRef {
	return TrashEntry{Entry: v.entryForListing(r.Entry)}.Ref()
}

// versionRefs yields the old versions that were replaced until the given catalog time, oldest
// first, with their keys in tableExpiry. It starts at the key from.
func (v View) versionRefs(from []byte, until int64) iter.Seq2[[]byte, TrashRef] {
	return func(yield func([]byte, TrashRef) bool) {
		for k := range v.Reader.Scan([]byte{tableExpiry}, from) {
			if replacedAt(k) > until {
				return
			}
			var old FileVersion
			if row := k[9:]; row[0] == tableVersions && v.get(row, &old) {
				ref := TrashRef{Node: NodeID(row[1:17]), LocationVersion: old.ID, VersionNumber: binary.BigEndian.Uint32(row[17:]) + 1}
				if !yield(k, ref) {
					return
				}
			}
		}
	}
}

// replacedAt returns when an old version was replaced, given its key in tableExpiry.
func replacedAt(expiryKey []byte) int64 {
	return int64(binary.BigEndian.Uint64(expiryKey[1:])) - RetentionPeriod
}

// OldVersionsUntil returns at most limit old versions that were replaced until the given catalog
// time, oldest first. They have no Name. It leaves out the versions that would be purged with a file
// that [View.TrashFiles] returns. The list is empty if the space cannot purge versions yet.
func (v View) OldVersionsUntil(until int64, limit int) (list []TrashFile) {
	m := v.readMeta()
	if m.FormatLevel < RetentionMinFormatLevel {
		return nil
	}
	for key, ref := range v.versionRefs(nil, until) {
		if len(list) >= limit {
			break
		}
		if r, isRemoved := v.trashEntryOf(ref.Node); !isRemoved || r.RemovedAt > until {
			list = append(list, TrashFile{Ref: ref, RemovedAt: replacedAt(key) - m.CatalogTime + m.WallTime})
		}
	}
	return list
}

// EndedBy reports whether ref matches a [TrashFile] that was removed or replaced no later than the
// given catalog time.
func (v View) EndedBy(ref TrashRef, until int64) bool {
	if old, ok := v.versionOf(ref); ok || ref.isVersion() {
		return ok && old.ExpiresAt-RetentionPeriod <= until
	}
	r, isRemoved := v.trashEntryOf(ref.Node)
	at, _ := v.locationOf(ref.Node)
	file, _ := v.entryByNode(ref.Node, at)
	return isRemoved && r.RemovedAt <= until && r.fileRef(file) == ref
}

// ContentsOf yields the contents that purging ref would delete.
func (v View) ContentsOf(ref TrashRef) iter.Seq[manifest.Content] {
	if !ref.isVersion() {
		return v.ContentsUnder(ref.Node)
	}
	old, _ := v.versionOf(ref)
	return slices.Values([]manifest.Content{old.Content})
}

// versionOf returns the old version that ref identifies, if there is one.
func (v View) versionOf(ref TrashRef) (old FileVersion, ok bool) {
	ok = ref.isVersion() && v.get(versionKey(ref.Node, ref.VersionNumber-1), &old)
	return old, ok && old.ID == ref.LocationVersion
}

// purgeVersion permanently deletes the old version that ref identifies, if there is one.
func (t *writeTxn) purgeVersion(ref TrashRef) {
	if old, ok := t.versionOf(ref); ok {
		key := versionKey(ref.Node, ref.VersionNumber-1)
		t.tx.Delete(expiryKey(old.ExpiresAt, key))
		t.deleteExpiredRow(key)
	}
}

// hideTrash takes the trash entries that still match their references out of the listing. They
// expire at the end of their [ProtectionPeriod], which may be at once. The content of a rejected
// write stays listed until then, because a rewind cannot restore it.
func (t *writeTxn) hideTrash() Outcome {
	for _, ref := range t.op.PurgeRefs {
		if r, ok := t.trashEntryOf(ref.Node); ok && ref == t.refOf(r) && (r.RejectedStatus == 0 || r.RemovedAt+ProtectionPeriod <= t.meta.CatalogTime) {
			key := trashKey(r.RemovedAt, r.Entry.Node)
			t.tx.Delete(expiryKey(r.expiresAt(), key))
			r.IsHidden = true
			t.tx.Put(key, encode(r))
			t.scheduleExpiry(r.expiresAt(), key)
		}
	}
	for range purgeStepsPerCleanup {
		t.purgeStep()
	}
	return Outcome{Status: Done}
}

// expiresAt returns the catalog time at which a stored trash entry expires.
func (t TrashEntry) expiresAt() int64 {
	// mutant: purge the trash when an app empties it
	if t.IsHidden {
		return t.RemovedAt + ProtectionPeriod
	}
	return t.RemovedAt + RetentionPeriod
}
