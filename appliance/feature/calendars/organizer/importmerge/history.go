package importmerge

import (
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"
	"strings"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

// These limits keep an encoded History below 20 KiB. Without a record, [Merge] relies on revision
// numbers and dates alone.
const (
	maxSeenVersions   = 200
	maxImportRecords  = 64
	maxRecordedFields = 800
)

// History records what earlier imports said about an item. It holds hashes instead of values, and
// is stored as JSON with the item. The zero value describes an item that was never imported.
type History struct {
	// Imports holds the last imported version for each source and occurrence.
	Imports map[digest]importRecord `json:"imports,omitempty"`
	// Seen holds a hash of each imported version, oldest first.
	Seen []digest `json:"seen,omitempty"`
	// Identity describes the last imported entry that had no UID.
	Identity Identity `json:"identity,omitzero"`
}

// importRecord describes one imported component.
type importRecord struct {
	Fields   []byte `json:"fields,omitempty"` // see [fieldList.encodeHashes]
	Sequence int    `json:"sequence,omitempty"`
	Modified int64  `json:"modified,omitempty"`
}

// digest is a hash of some text. Zero stands for a missing value.
type digest uint64

func digestOf(parts ...string) digest {
	if !slices.ContainsFunc(parts, func(s string) bool { return s != "" }) {
		return 0
	}
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return digest(binary.BigEndian.Uint64(sum[:])>>12) | 1
}

func (h History) clone() History {
	imports := map[digest]importRecord{}
	maps.Copy(imports, h.Imports)
	return History{imports, slices.Clone(h.Seen), h.Identity}
}

// setRecord stores a record if the limits allow it, and otherwise removes the outdated one.
func (h History) setRecord(key digest, r importRecord) {
	delete(h.Imports, key)
	size := len(r.Fields)
	for _, other := range h.Imports {
		size += len(other.Fields)
	}
	if len(h.Imports) < maxImportRecords && size <= maxRecordedFields*encodedFieldBytes {
		h.Imports[key] = r
	}
}

func (m *merger) recordKey(occurrence string) digest { return digestOf(m.entry.Source, occurrence) }

func (m *merger) hasSeen(occurrence string, fields fieldList) bool {
	return slices.Contains(m.stored.History.Seen, digestOf(occurrence, fields.hash()))
}

// remember records c as the last imported version of a card or an occurrence.
func (m *merger) remember(occurrence string, c *contentline.Component) {
	fields, r := m.fieldsOf(c), revisionOf(c)
	m.History.setRecord(m.recordKey(occurrence), importRecord{fields.encodeHashes(), r.sequence, r.modified})
	if !m.hasSeen(occurrence, fields) {
		seen := append(m.History.Seen, digestOf(occurrence, fields.hash()))
		m.History.Seen = seen[max(len(seen)-maxSeenVersions, 0):]
	}
}
