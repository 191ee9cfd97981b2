package timeline

import (
	"hash/maphash"
	"path"
	"strings"

	"redhen/appliance/files/photolib/thumbstore"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
)

// This file says which files can influence each other in a timeline. A new rule by which one file
// affects the item of another must appear here, or [Timeline.Update] differs from [Build].

// relationKey is the hash of something that related files have in common: a stem, a content or a shot.
// Zero stands for nothing. Unrelated files may share a key, which only makes an update build more items.
type relationKey uint32

var relationSeed = maphash.MakeSeed()

func newRelationKey[T comparable](value T) relationKey {
	var zero T
	if value == zero {
		return 0
	}
	key := relationKey(maphash.Comparable(relationSeed, value))
	if uint16(key) == 0 { // in the bitmap of a keySet, it would look like the zero key that most files have
		key++
	}
	return key
}

// nameKeys returns keys of which two files share one if [folderNode.findCandidates] can relate them.
func nameKeys(name string, kind filetype.Kind) (keys [3]relationKey) {
	originalStem, isEdited := photometa.OriginalStem(name)
	keys[0] = stemKey(originalStem)
	if isEdited {
		keys[1] = stemKey(photometa.Stem(name))
	}
	switch kind {
	case filetype.Sidecar:
		keys[2] = stemKey(photometa.Stem(strings.TrimSuffix(name, path.Ext(name))))
	case filetype.RawPhoto, filetype.VideoClip:
		stems := photometa.CompanionStems(name)
		keys[2] = stemKey(stems[len(stems)-1]) // the others are this stem or the file's own, with a copy number
	}
	return keys
}

// stemKey returns the key of a stem without its copy numbers.
func stemKey(stem string) relationKey {
	for strings.HasSuffix(stem, ")") && strings.Contains(stem, "(") {
		stem = stem[:strings.LastIndexByte(stem, '(')]
	}
	return max(newRelationKey(stem), 1) // even an empty stem has a key
}

// fileFacts is what an index remembers about a file, in order to find related files later.
type fileFacts struct {
	keys  [5]relationKey
	clock clockFacts
}

func newFileFacts(x *mediaFile, e thumbstore.Entry) fileFacts {
	names := nameKeys(x.name, x.kind)
	return fileFacts{keys: [...]relationKey{names[0], names[1], names[2], newRelationKey(e.ContentHash), newRelationKey(e.Shot)}}
}

// clockFacts describes the part that a file plays in [resolveUTCTimes].
type clockFacts struct {
	evidence     relationKey // of all that other items learn from this one; zero unless it has a local time
	shiftSeconds int32       // what the conversion has added to the recorded time
	day          uint16      // of the recorded time, since 1970; it may wrap around
	hasPosition  bool        // the evidence counts toward the home zone
	isConverted  bool        // the item's time depends on the evidence of others
}

// clockReachDays is the greatest distance at which the evidence of one item affects the time of
// another, except through the home zone. It allows for time zones and for rounding to days.
const clockReachDays = maxStayDays + 2

// clockFacts must be called before the item's time is converted.
func (g *gridItem) clockFacts() clockFacts {
	type evidence struct {
		takenUnix int64
		details   thumbstore.Details
		offset    photometa.UTCOffset
		isDJI     bool
	}
	facts := clockFacts{day: uint16(g.takenUnix / daySeconds), isConverted: g.isUTC || g.isDJIVideo()}
	if g.hasOwnLocalTime() {
		facts.evidence = max(newRelationKey(evidence{g.takenUnix, g.details, g.utcOffset, g.isDJIVideo()}), 1)
		facts.hasPosition = g.details.Position != thumbstore.Position{}
	}
	return facts
}

// keySet is a set that answers most queries for absent keys from a small bitmap, which is several times
// faster than a map. The zero value is empty.
type keySet[Key ~uint16 | ~uint32 | ~uint64] struct {
	bits [1024]uint64
	keys map[Key]bool
}

func (s *keySet[Key]) add(key Key) {
	if s.keys == nil {
		s.keys = map[Key]bool{}
	}
	s.keys[key] = true
	s.bits[uint16(key)/64] |= 1 << (uint16(key) % 64)
}

func (s *keySet[Key]) has(key Key) bool { return s.bit(key) != 0 && s.keys[key] }

// bit returns 0 if the key is certainly absent, and otherwise 1.
func (s *keySet[Key]) bit(key Key) uint64 { return s.bits[uint16(key)/64] >> (uint16(key) % 64) & 1 }

// daySet holds the days within clockReachDays of some days.
type daySet struct {
	keySet[uint16]
	centres keySet[uint16]
}

func (s *daySet) addAround(day uint16) {
	if s.centres.has(day) {
		return
	}
	s.centres.add(day)
	for offset := range uint16(clockReachDays + 1) {
		s.add(day - offset)
		s.add(day + offset)
	}
}
