package catalog

import (
	"cmp"
	"encoding/hex"
	"iter"

	"redhen/raftnode/storage/manifest"
)

// Mark names one row of the removed with all that ends with it, or a Piece. It has another if it was restored and
// removed again, or if the log put more into it before its removal than a box apart could see.
type Mark struct {
	Node   NodeID  `cbor:"1,keyasint"`
	Placed WriteID `cbor:"2,keyasint"`
	Holds  Digest  `cbor:"3,keyasint"`
}

// Mark returns how a Purge names the row.
func (r Removed) Mark() Mark {
	e := r.Entry
	return Mark{e.Node, e.Placed, e.Digest.And([]byte(e.Version.String()))}
}

// Removed returns at most limit files and directories that can be restored, the
// latest first, beginning behind the row that has the cursor from ("" for the first).
func (v View) Removed(from string, limit int) (list []Removed) {
	prefix := []byte{tableRemoved}
	start := prefix
	if b, err := hex.DecodeString(from); err == nil && from != "" {
		start = append(append(prefix[:1:1], b...), 0)
	}
	for k, b := range v.Reader.Scan(prefix, start) {
		if len(list) >= limit {
			break
		}
		var r Removed
		decode(k, b, &r)
		r.Entry = v.listed(r.Entry)
		r.Time, r.Date = cmp.Or(r.Date, r.Time), 0
		r.Cursor = hex.EncodeToString(k[1:])
		r.Path, _ = v.Path(r.Entry.Node)
		list = append(list, r)
	}
	return list
}

// Under goes through the contents that end with a file or directory: its own, those of
// all that is in it, and their older versions.
func (v View) Under(n NodeID) iter.Seq[manifest.Content] {
	return func(yield func(manifest.Content) bool) { v.under(n, yield) }
}

func (v View) under(n NodeID, yield func(manifest.Content) bool) bool {
	var c manifest.Content
	if v.get(contentKey(n), &c) && !yield(c) {
		return false
	}
	for k, b := range v.Reader.Scan(versionsKey(n), nil) {
		var old Version
		if decode(k, b, &old); !yield(old.Content) {
			return false
		}
	}
	for e := range v.entries(n) {
		if !v.under(e.Node, yield) {
			return false
		}
	}
	return true
}
