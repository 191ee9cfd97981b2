package catalog

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
)

// How many names one write looks at while those of level 1 are converted; a quarter of
// them at most get another key. The numbers are rules like others: replicas must agree on them.
const (
	upgradeConvertBatch = 512  // the write that switches the space
	cleanupConvertBatch = 4096 // a Tidy
)

// convertNames gives the next names the keys of level 2.
func (t *txn) convertNames(steps int) {
	from, examined := t.meta.ConvertCursor, 0
	if from == nil {
		return
	}
	var keys [][]byte
	t.meta.ConvertCursor = nil
	for k, b := range t.tx.Scan([]byte{tableNames}, from) {
		if examined++; examined > steps || len(keys) == steps/4 {
			t.meta.ConvertCursor = slices.Clone(k)
			break
		}
		var e Entry
		if decode(k, b, &e); !isConverted(k, e) {
			keys = append(keys, slices.Clone(k))
		}
	}
	for _, k := range keys {
		t.convertName(k)
	}
}

func isConverted(key []byte, e Entry) bool { return bytes.Equal(key, nameKey(e.Dir, foldName(e.Name))) }

// convertName moves what stands at a key to that of level 2, if that is another. Where two
// names become one, both files stay, and the later one gets a number.
func (t *txn) convertName(old []byte) {
	var e, other Entry
	if !t.get(old, &e) || isConverted(old, e) {
		return
	}
	t.tx.Delete(old)
	t.meta.ConvertedNames++
	key := nameKey(e.Dir, foldName(e.Name))
	t.convertName(key) // what stands there may be about to go
	taken := t.get(key, &other)
	if taken && cmp.Or(cmp.Compare(e.Created, other.Created), e.LocationVersion.Compare(other.LocationVersion)) > 0 {
		e, other = other, e
	}
	t.tx.Put(key, encode(e))
	if taken {
		t.renumber(other, e.Name)
	}
}

// renumber gives an entry that lost its key to a rival the first number that is free in both spellings.
// Placed stays, so that a move which was meant for it still holds.
func (t *txn) renumber(e Entry, conflicting string) {
	for n := 2; ; n++ {
		_, taken := t.entryByName(e.Dir, numberedName(e.Name, n))
		if _, too := t.entryByName(e.Dir, numberedName(conflicting, n)); !taken && !too {
			e.Name = numberedName(e.Name, n)
			t.linkEntry(e)
			key := nodeIDKey(tableRenumbered, e.Node, 0)
			t.tx.Put(key, nil)
			t.scheduleExpiry(t.meta.Time+RetentionPeriod, key)
			return
		}
	}
}

// RenumberedPaths returns the paths of at most limit files and directories that got a number at the
// switch, without the first slash, and how many more there are.
func (v View) RenumberedPaths(limit int) (paths []string, more int) {
	for k := range v.Reader.Scan([]byte{tableRenumbered}, nil) {
		if len(paths) >= limit {
			more++
		} else if path, ok := v.Path(NodeID(k[1:])); ok {
			paths = append(paths, path[1:])
		}
	}
	slices.Sort(paths)
	return paths, more
}

// numberedName returns "name (2).ext".
func numberedName(name string, n int) string {
	stem, ext := splitExt(name)
	suffix := " (" + strconv.Itoa(n) + ")"
	return truncateName(stem, MaxNameLen-len(suffix)-len(ext)) + suffix + ext
}

// convertLocks has locks end by the catalog's time; at level 1 they bear a date. No door
// of that level gave one more than an hour.
func (t *txn) convertLocks() {
	for _, l := range t.allLocks() {
		t.dropLock(l.Node)
		t.tx.Delete(expiryKey(l.Expires, lockKey(l.Node)))
		if left := l.Expires - t.meta.Date; left > 0 {
			l.Expires = t.meta.Time + min(left, hour)
			t.putLock(l)
		}
	}
}
