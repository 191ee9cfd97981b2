package activity

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"redhen/board/clock"
)

// ReadMark records which entries a user has seen. It lists the entries themselves instead of a time,
// so an entry that arrives late, or from a box whose clock is behind, still counts as new. The zero
// value covers nothing. A ReadMark is immutable.
type ReadMark struct {
	seenGroups map[uint32]seenGroup // by Group.key; at most MaxFeedEntries
	// seenBeforeMillis is the time of the oldest group in seen once seen is full, in Unix milliseconds.
	// Older groups count as seen.
	seenBeforeMillis int64
}

// seenGroup records how many events a [Group] had, and the time of the newest, when the user last
// saw it.
type seenGroup struct{ eventCount, newestEventMillis int64 }

// Covers reports whether the user has seen the entry with all its current events.
func (m ReadMark) Covers(e Entry) bool { return m.covers(&e.Group) }

func (m ReadMark) covers(e *Group) bool {
	if s, ok := m.seenGroups[e.key]; ok {
		return int64(e.EventCount) <= s.eventCount && e.newestEventMillis <= s.newestEventMillis
	}
	return e.newestEventMillis < m.seenBeforeMillis && wasClockSet(e.newestEventMillis)
}

// WithEntriesSeen returns a mark that also covers the entries.
func (m ReadMark) WithEntriesSeen(entries []Entry, now time.Time) ReadMark {
	next := ReadMark{seenGroups: map[uint32]seenGroup{}, seenBeforeMillis: m.seenBeforeMillis}
	maps.Copy(next.seenGroups, m.seenGroups)
	for _, e := range entries {
		next.seenGroups[e.key] = seenGroup{int64(e.EventCount), e.newestEventMillis}
	}
	if keys := next.keysInRetentionOrder(); len(keys) >= MaxFeedEntries {
		next.seenBeforeMillis = max(m.seenBeforeMillis, min(next.seenGroups[keys[MaxFeedEntries-1]].newestEventMillis, now.UnixMilli()))
		for _, key := range keys[MaxFeedEntries:] {
			delete(next.seenGroups, key)
		}
	}
	return next
}

func (m ReadMark) keysInRetentionOrder() []uint32 {
	return slices.SortedFunc(maps.Keys(m.seenGroups), func(a, b uint32) int {
		return cmp.Or(compareForRetention(m.seenGroups[a].newestEventMillis, m.seenGroups[b].newestEventMillis), cmp.Compare(a, b))
	})
}

// wasClockSet reports whether a time in Unix milliseconds comes from a clock that was ever set.
func wasClockSet(unixMilli int64) bool { return unixMilli >= clock.MinValidUnixTime*1000 }

// compareForRetention orders times for lists that are cut off at the end. The newest time comes
// first, but times from a clock that was never set come before it, because they may be recent.
func compareForRetention(a, b int64) int {
	if wasClockSet(a) != wasClockSet(b) {
		return cmp.Compare(a, b)
	}
	return cmp.Compare(b, a)
}

// readMarkFormatVersion is the first byte of an encoded ReadMark.
const readMarkFormatVersion = 1

// Encode returns the stored form of the mark: the version byte, the time before which all groups
// count as seen, and the key, count and time of each group. All numbers are signed varints.
func (m ReadMark) Encode() []byte {
	b := binary.AppendVarint([]byte{readMarkFormatVersion}, m.seenBeforeMillis)
	for _, key := range m.keysInRetentionOrder() {
		for _, n := range []int64{int64(key), m.seenGroups[key].eventCount, m.seenGroups[key].newestEventMillis} {
			b = binary.AppendVarint(b, n)
		}
	}
	return b
}

// ParseReadMark decodes the result of [ReadMark.Encode]. It ignores what it cannot decode, so the
// affected entries are unread again.
func ParseReadMark(b []byte) ReadMark {
	if len(b) == 0 || b[0] != readMarkFormatVersion {
		return ReadMark{}
	}
	var numbers []int64
	for b = b[1:]; len(numbers) < 1+3*MaxFeedEntries; {
		n, size := binary.Varint(b)
		if size <= 0 {
			break
		}
		numbers, b = append(numbers, n), b[size:]
	}
	if len(numbers) == 0 {
		return ReadMark{}
	}
	m := ReadMark{seenGroups: map[uint32]seenGroup{}, seenBeforeMillis: numbers[0]}
	for rest := numbers[1:]; len(rest) >= 3; rest = rest[3:] {
		m.seenGroups[uint32(rest[0])] = seenGroup{rest[1], rest[2]}
	}
	return m
}
