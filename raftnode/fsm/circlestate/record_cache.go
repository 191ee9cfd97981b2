package circlestate

import (
	"slices"
	"sync"

	"redhen/raftnode/storage/kv"
)

// recordCache holds the decoded records of one state, and the values that were derived from them.
// All views of that state share it. A value never changes once it is stored, and the methods of
// [View] return only copies of records.
type recordCache struct {
	version any
	values  sync.Map
}

// CachedView is like [StateMachine.View], but decodes each frequently read record only once for all
// views of one state. version must be comparable, and must differ between any two different states,
// as a [kv.Version] does. A view of another version drops the cache.
func (m *StateMachine) CachedView(r kv.Reader, version any) View {
	v := m.View(r)
	v.cache = m.records.Load()
	if v.cache == nil || v.cache.version != version {
		v.cache = &recordCache{version: version}
		m.records.Store(v.cache)
	}
	return v
}

// Derive returns what compute returns for v, and shares that value among all views of the same
// state. It is for indexes of the records. compute must depend only on the view and the key, and
// above all not on the time. The key must be comparable, and its type must be private to the caller.
//
// Nobody may modify the result, so the caller must not hand out its slices, maps or pointers.
func Derive[T any](v View, key any, compute func(View) T) T {
	value, _ := cached(v, key, func(v View) (T, bool) { return compute(v), true })
	return value
}

// cached returns the shared result of compute. It keeps only what compute has found, so that
// requests for missing records cannot fill the memory. It keeps nothing that was read from a corrupt
// record, so that every view reports the corruption.
func cached[T any](v View, key any, compute func(View) (T, bool)) (value T, isFound bool) {
	if v.cache == nil {
		return compute(v)
	}
	if stored, ok := v.cache.values.Load(key); ok {
		return stored.(T), true
	}
	inner := v
	inner.firstCorruptionErr = new(error)
	value, isFound = compute(inner)
	if v.Err() == nil {
		*v.firstCorruptionErr = inner.Err()
	}
	if isFound && inner.Err() == nil {
		v.cache.values.Store(key, value)
	}
	return value, isFound
}

// recordKey and prefixKey are the cache keys of one record, and of all records with a prefix.
type (
	recordKey string
	prefixKey string
)

// peekRecord returns the record under key. The caller must neither modify it nor hand it out.
func peekRecord[T any](v View, key []byte) (T, bool) {
	return cached(v, recordKey(key), func(v View) (record T, ok bool) {
		ok = v.get(key, &record)
		return record, ok
	})
}

// peekRecords is like peekRecord for all records whose keys have a prefix, in the order of the keys.
func peekRecords[T any](v View, prefix []byte) []T {
	list, _ := cached(v, prefixKey(prefix), func(v View) (list []T, _ bool) {
		for key, b := range v.r.Scan(prefix, nil) {
			record, ok := cached(v, recordKey(key), func(v View) (record T, ok bool) { // peekRecord then finds it
				ok = v.decode(key, b, &record)
				return record, ok
			})
			if ok {
				list = append(list, record)
			}
		}
		return list, len(list) > 0
	})
	return list
}

// readRecord returns the record under key, which belongs to the caller.
func readRecord[T any](v View, key []byte) (T, bool) {
	record, ok := peekRecord[T](v, key)
	return ownCopy(v, record), ok
}

// readRecords returns the records whose keys have a prefix, which belong to the caller.
func readRecords[T any](v View, prefix []byte) []T { return ownCopy(v, peekRecords[T](v, prefix)) }

// readMatchingRecords is like readRecords for the records that match.
func readMatchingRecords[T any](v View, prefix []byte, matches func(T) bool) []T {
	all := peekRecords[T](v, prefix)
	list := all[:0:0] // is nil only if there are no records at all, on which the digests of backups depend
	var found []int   // so that the large records are copied only once
	for i := range all {
		if matches(all[i]) {
			found = append(found, i)
		}
	}
	list = slices.Grow(list, len(found))
	for _, i := range found {
		list = append(list, all[i])
	}
	return ownCopy(v, list)
}

// ownCopy returns a value that shares no memory with the cache of v.
func ownCopy[T any](v View, value T) T {
	if v.cache == nil {
		return value
	}
	return deepCopy(value)
}
