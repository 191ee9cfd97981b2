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
	convertAtOnce = 512  // the write that switches the space
	convertByTidy = 4096 // a Tidy
)

// convertNames gives the next names the keys of level 2.
func (t *txn) convertNames(steps int) {
	from, looked := t.meta.Convert, 0
	if from == nil {
		return
	}
	var keys [][]byte
	t.meta.Convert = nil
	for k, b := range t.tx.Scan([]byte{tableNames}, from) {
		if looked++; looked > steps || len(keys) == steps/4 {
			t.meta.Convert = slices.Clone(k)
			break
		}
		var e Entry
		if decode(k, b, &e); !converted(k, e) {
			keys = append(keys, slices.Clone(k))
		}
	}
	for _, k := range keys {
		t.convertName(k)
	}
}

func converted(key []byte, e Entry) bool { return bytes.Equal(key, nameKey(e.Dir, fold(e.Name))) }

// convertName moves what stands at a key to that of level 2, if that is another. Where two
// names become one, both files stay, and the later one gets a number.
func (t *txn) convertName(old []byte) {
	var e, other Entry
	if !t.get(old, &e) || converted(old, e) {
		return
	}
	t.tx.Delete(old)
	t.meta.Converted++
	key := nameKey(e.Dir, fold(e.Name))
	t.convertName(key) // what stands there may be about to go
	taken := t.get(key, &other)
	if taken && cmp.Or(cmp.Compare(e.Created, other.Created), e.Placed.Compare(other.Placed)) > 0 {
		e, other = other, e
	}
	t.tx.Put(key, encode(e))
	if taken {
		t.number(other, e.Name)
	}
}

// number gives an entry that lost its key to a rival the first number that is free in both spellings.
// Placed stays, so that a move which was meant for it still holds.
func (t *txn) number(e Entry, rival string) {
	for n := 2; ; n++ {
		_, taken := t.entryAt(e.Dir, numbered(e.Name, n))
		if _, too := t.entryAt(e.Dir, numbered(rival, n)); !taken && !too {
			e.Name = numbered(e.Name, n)
			t.attach(e)
			key := idKey(tableNumbered, e.Node, 0)
			t.tx.Put(key, nil)
			t.expire(t.meta.Time+Keep, key)
			return
		}
	}
}

// Numbered returns the paths of at most limit files and directories that got a number at the
// switch, without the first slash, and how many more there are.
func (v View) Numbered(limit int) (paths []string, more int) {
	for k := range v.Reader.Scan([]byte{tableNumbered}, nil) {
		if len(paths) >= limit {
			more++
		} else if path, ok := v.Path(NodeID(k[1:])); ok {
			paths = append(paths, path[1:])
		}
	}
	slices.Sort(paths)
	return paths, more
}

// numbered returns "name (2).ext".
func numbered(name string, n int) string {
	stem, ext := splitExt(name)
	mark := " (" + strconv.Itoa(n) + ")"
	return cutName(stem, MaxName-len(mark)-len(ext)) + mark + ext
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
