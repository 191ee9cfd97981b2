package catalog

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
)

// The history of a protected bucket holds the S3 objects that were replaced or deleted in the last
// 30 days. It is separate from the trash, so a full disk never purges it.

const (
	// objectHistoryBatchSize is how many names one write restores, or how many rows it purges.
	objectHistoryBatchSize = 1000
	historyPrefixLen       = 1 + sha256.Size
)

// ObjectRestore describes one step of returning the S3 objects to an earlier time. The step is
// rejected with [NotFound] if the history does not reach back that far.
type ObjectRestore struct {
	Time int64 `cbor:"1,keyasint,omitempty"` // Unix milliseconds
	// Cursor is "" in the first step, and then the [Outcome.Name] of the previous step. The outcome
	// of the last step has no name.
	Cursor string `cbor:"2,keyasint,omitempty"`
}

// historyPrefix returns the prefix of a name's rows in tableObjectHistory. It uses a hash because
// one name can be a prefix of another.
func historyPrefix(name string) []byte {
	sum := sha256.Sum256([]byte(name))
	return append([]byte{tableObjectHistory}, sum[:]...)
}

func historyKeyAt(name string, endTime int64) []byte {
	return binary.BigEndian.AppendUint64(historyPrefix(name), uint64(endTime))
}

// ObjectHistoryStart returns the earliest time to which the objects can be restored, in Unix
// milliseconds. It is zero if no object has ever been discarded.
func (v View) ObjectHistoryStart() int64 {
	m := v.readMeta()
	if windows := m.serviceWindows(); len(windows) > 0 {
		return min(m.ObjectHistoryStart, windows[0].From)
	}
	return m.ObjectHistoryStart
}

// recordObjectEnd adds an object that was replaced or deleted to the history. If keep is false, it
// records instead that the history is incomplete up to now.
func (t *writeTxn) recordObjectEnd(o Object, keep bool) {
	end := max(t.op.ModTime, o.ModTime) // the clocks of two boxes may differ
	if !keep && !t.meta.isInRestoreWindow(o) {
		t.meta.ObjectHistoryStart = max(t.meta.ObjectHistoryStart, t.op.ModTime)
		return
	}
	unique := NodeIDFor(t.w.ID)
	key := append(binary.BigEndian.AppendUint64(historyKeyAt(o.Name, end), uint64(o.ModTime)), unique[:]...)
	o.ExpiresAt = t.meta.CatalogTime + RetentionPeriod
	t.tx.Put(key, encode(o))
	t.scheduleExpiry(o.ExpiresAt, key)
	t.meta.Stats.RetainedBytes += o.Size
}

func (t *writeTxn) deleteHistoryRow(key []byte) {
	var o Object
	if !t.get(key, &o) {
		return
	}
	t.tx.Delete(key)
	t.tx.Delete(expiryKey(o.ExpiresAt, key))
	t.meta.Stats.RetainedBytes -= o.Size
	end := int64(binary.BigEndian.Uint64(key[historyPrefixLen:]))
	// A row with a date in the future must not prevent all restores until that date.
	end = min(end, max(t.writeWallTime, t.op.ModTime))
	t.meta.ObjectHistoryStart = max(t.meta.ObjectHistoryStart, end)
	t.meta.trimRestoreWindows(end)
}

func (t *writeTxn) purgeObjectHistory() Outcome {
	keys := t.firstKeys([]byte{tableObjectHistory}, nil, objectHistoryBatchSize)
	for _, k := range keys {
		t.deleteHistoryRow(k)
	}
	return Outcome{Status: Done, ChangedCount: len(keys)}
}

// objectAt returns the object that had a name at the given time, or the zero value if none had.
func (v View) objectAt(name string, at int64) (o Object) {
	key := objectKey(name)
	if ended := v.firstKeys(historyPrefix(name), historyKeyAt(name, at+1), 1); ended != nil {
		key = ended[0]
	}
	if v.get(key, &o); o.ModTime > at {
		return Object{}
	}
	return o
}

// restoreObjects restores a batch of names. The objects that it replaces enter the history, so a
// restore can itself be undone.
func (t *writeTxn) restoreObjects(r ObjectRestore) Outcome {
	cursor, err := hex.DecodeString(r.Cursor)
	at, ok := t.meta.restorableTime(r.Time)
	if err != nil || !ok {
		return Outcome{Status: NotFound}
	}
	t.updateRestoreWindows()
	out := Outcome{Status: Done}
	for range objectHistoryBatchSize {
		var name string
		if name, cursor = t.nextNameToRestore(cursor); cursor == nil {
			break
		}
		var current Object
		t.get(objectIndexKey(name), &current)
		earlier := t.objectAt(name, at)
		if earlier.Version == current.Version {
			continue
		}
		out.ChangedCount++
		t.deleteObject(name, true)
		if !earlier.Version.IsZero() {
			earlier.ModTime = t.op.ModTime
			t.insertObject(earlier)
		}
	}
	out.Name = hex.EncodeToString(cursor)
	return out
}

// nextNameToRestore iterates over the names in the history and then over those of the current S3
// objects. The cursor is a key of the state, and next is nil at the end.
func (v View) nextNameToRestore(cursor []byte) (name string, next []byte) {
	for k, b := range v.Reader.Scan([]byte{tableObjectHistory}, cursor) {
		var o Object
		decode(k, b, &o)
		return o.Name, append(historyPrefix(o.Name), 0xff) // no end time starts with this byte
	}
	for k := range v.Reader.Scan(objectIndexKey(ObjectPrefix), cursor) {
		return string(k[1:]), objectIndexKey(string(k[1:]) + "\x00")
	}
	return "", nil
}
