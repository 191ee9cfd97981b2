package timeline

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"redhen/appliance/files/photolib/thumbstore"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
	"redhen/appliance/media/places"
)

// This file finds the local time of items that record only UTC, which are mostly videos. The section
// "Video times" of docs/reference/photos.md lists the rules.

// Durations in seconds.
const (
	hourSeconds = 3600
	daySeconds  = 24 * hourSeconds
)

const (
	maxReferencesPerSide = 32  // how many photos before and after an item are considered
	maxStayDays          = 30  // how far away the photos before and after may be if they agree on the zone
	minHomeZoneDays      = 20  // how many days with photos in a zone it takes to make it the home zone
	maxHomeZoneDays      = 400 // how many of the latest days with positions decide on the home zone
	maxFileNumberGap     = 20  // how far apart the numbers of a video and of a neighbouring photo may be
)

// clockResolver converts UTC times. It builds each of its indexes on first use.
type clockResolver struct {
	items      []gridItem
	references func() []zoneReference
	fallback   *time.Location
	numbered   func() []numberedPhoto
}

// resolveUTCTimes converts the time of every item with isUTC to local wall-clock time. The result
// depends on boxZone only if neither the item nor the other items reveal a zone. It returns home, or
// the home zone of the items if home is unknown and an item may need it. onShift receives the
// index of each item whose time has changed, and the seconds that were added.
func resolveUTCTimes(items []gridItem, boxZone *time.Location, home homeZone, onShift func(int, int64)) homeZone {
	r := &clockResolver{items: items}
	r.references, r.numbered = sync.OnceValue(r.findReferences), sync.OnceValue(r.findNumberedPhotos)
	for i := range items {
		item := &items[i]
		recorded := item.takenUnix
		if item.isUTC {
			if !home.isKnown {
				home = r.findHomeZone()
			}
			r.fallback = cmp.Or(home.zone, boxZone)
			item.takenUnix = r.fitBetweenPhotos(item, r.localTime(item))
		} else if item.isDJIVideo() {
			asUTC := photometa.Date{Unix: item.takenUnix, Source: photometa.DateFromCapture, IsUTC: true}
			duration := time.Duration(item.durationMillis) * time.Millisecond
			item.takenUnix = r.fitBetweenPhotos(item, photometa.BestDate(duration, asUTC, photometa.NameDate(item.fileName())).Unix)
		}
		if item.takenUnix != recorded {
			onShift(i, item.takenUnix-recorded)
		}
	}
	return home
}

func (g *gridItem) fileName() string { return g.primaryFile().resolve().name }

// hasOwnLocalTime reports whether the item's time is the local time in the file's metadata.
func (g *gridItem) hasOwnLocalTime() bool {
	return g.dateSource == photometa.DateFromCapture && !g.isUTC
}

// isDJIVideo reports whether the item's time may be UTC although it was read as local time. DJI's
// models differ in this, and their files do not say which they use.
func (g *gridItem) isDJIVideo() bool {
	return g.durationMillis > 0 && g.hasOwnLocalTime() && g.utcOffset == 0 && strings.HasPrefix(g.fileName(), "DJI_")
}

// zoneAtPosition returns the time zone at the item's position, or nil.
func (g *gridItem) zoneAtPosition() *time.Location {
	at := g.details.Location()
	return places.TimeZone(at.Latitude, at.Longitude)
}

// localClockName matches the file names of Canon, Nikon, Fujifilm, Casio, Pentax, Panasonic, Olympus
// and GoPro, whose cameras write local time where UTC belongs. A program that trims a video usually
// keeps that time and the name, but drops the maker's data.
var localClockName = regexp.MustCompile(`^(MVI_|DSC[_NF]|CIMG|IMGP|P[0-9A-C]\d\d|GOPR|G[HP]\d\d)\d{4}\D`)

// localTime returns the most likely wall-clock time of an item with isUTC.
func (r *clockResolver) localTime(item *gridItem) int64 {
	if item.durationMillis > 0 && item.details.Camera == 0 && localClockName.MatchString(item.fileName()) {
		return item.takenUnix
	}
	all := r.references()
	next, _ := slices.BinarySearchFunc(all, item.takenUnix, func(ref zoneReference, t int64) int { return cmp.Compare(ref.instant, t) })
	around := all[max(0, next-maxReferencesPerSide):min(len(all), next+maxReferencesPerSide)]
	ownZone := item.zoneAtPosition()
	if local, ok := r.timeByClosestPhoto(item, ownZone != nil, around); ok {
		return local
	}
	if ownZone != nil {
		return toWallClock(item.takenUnix, ownZone)
	}
	if 0 < next && next < len(all) && max(item.takenUnix-all[next-1].instant, all[next].instant-item.takenUnix) <= maxStayDays*daySeconds {
		before, _ := r.convert(item.takenUnix, all[next-1])
		if after, ok := r.convert(item.takenUnix, all[next]); ok && before == after {
			return after
		}
	}
	return toWallClock(item.takenUnix, r.fallback)
}

// zoneReference is an item that reveals its time zone, by an offset or by its position.
type zoneReference struct {
	instant   int64 // in UTC; estimated from the longitude if there is no offset
	itemIndex int32
	offset    photometa.UTCOffset
}

// findReferences returns all references, oldest first. It looks up no positions, since most of them
// are never needed.
func (r *clockResolver) findReferences() (all []zoneReference) {
	for i := range r.items {
		item := &r.items[i]
		if !item.hasOwnLocalTime() || item.isDJIVideo() {
			continue
		}
		offset := item.knownOffset()
		if east, ok := offset.Duration(); ok {
			all = append(all, zoneReference{item.takenUnix - int64(east.Seconds()), int32(i), offset})
		} else if at := item.details.Location(); at != (photometa.Location{}) {
			all = append(all, zoneReference{item.takenUnix - int64(at.Longitude/360*daySeconds), int32(i), 0})
		}
	}
	slices.SortFunc(all, func(x, y zoneReference) int {
		return cmp.Or(cmp.Compare(x.instant, y.instant), cmp.Compare(x.itemIndex, y.itemIndex))
	})
	return all
}

// knownOffset returns the offset that the item records, or that follows from a name in UTC.
func (g *gridItem) knownOffset() photometa.UTCOffset {
	if g.utcOffset != 0 {
		return g.utcOffset
	}
	if named := photometa.NameDate(g.fileName()); named.IsUTC {
		if east := time.Duration(g.takenUnix-named.Unix) * time.Second; (east - east.Round(15*time.Minute)).Abs() <= time.Minute {
			return photometa.NewUTCOffset(east)
		}
	}
	return 0
}

// convert returns the wall-clock time of an instant in the zone of ref.
func (r *clockResolver) convert(instant int64, ref zoneReference) (local int64, ok bool) {
	if east, ok := ref.offset.Duration(); ok {
		return instant + int64(east.Seconds()), true
	}
	if zone := r.items[ref.itemIndex].zoneAtPosition(); zone != nil {
		return toWallClock(instant, zone), true
	}
	return 0, false
}

// timeByClosestPhoto converts an item's time with the closest reference within a day. A library also
// holds photos from people who were elsewhere, so another camera or folder counts as further away,
// and only a close companion can overrule the item's own position.
func (r *clockResolver) timeByClosestPhoto(item *gridItem, hasOwnZone bool, around []zoneReference) (local int64, ok bool) {
	const mismatchPenalty, maxCompanionGap = 3 * hourSeconds, hourSeconds
	best, lowest := -1, int64(0)
	for i, ref := range around {
		photo, gap := &r.items[ref.itemIndex], max(ref.instant-item.takenUnix, item.takenUnix-ref.instant)
		sameCamera := item.details.Camera != 0 && item.details.Camera == photo.details.Camera
		isCompanion := ref.offset != 0 && gap <= maxCompanionGap && (sameCamera || item.details.Camera == 0) && areNearby(item.details.Location(), photo.details.Location())
		if gap > daySeconds || hasOwnZone && !isCompanion {
			continue
		}
		mismatches := boolToInt(!sameCamera) + boolToInt(photo.dir != item.dir) + boolToInt(ref.offset == 0)
		if score := gap + int64(mismatches)*mismatchPenalty; best < 0 || score < lowest {
			best, lowest = i, score
		}
	}
	if best < 0 {
		return 0, false
	}
	return r.convert(item.takenUnix, around[best])
}

// areNearby reports whether two positions are at most about 50 km apart.
func areNearby(x, y photometa.Location) bool {
	north, east := x.Latitude-y.Latitude, x.Longitude-y.Longitude
	return max(north, -north, east, -east) <= 0.5
}

// homeZone is the zone in which photos were taken on most days.
type homeZone struct {
	isKnown bool
	zone    *time.Location // nil if there is no majority
	// tolerance is the number of photos with a position that can be added or removed without any effect
	// on zone. Each changes the number of days in a zone, and the total, by at most one.
	tolerance int
}

// findHomeZone counts days because a holiday yields more photos than the months at home.
func (r *clockResolver) findHomeZone() homeZone {
	daysInZone, days, previousDay := map[*time.Location]int{}, 0, int64(0)
	for _, ref := range slices.Backward(r.references()) {
		photo, day := &r.items[ref.itemIndex], ref.instant/daySeconds
		if days < maxHomeZoneDays && day != previousDay && photo.details.Position != (thumbstore.Position{}) {
			daysInZone[photo.zoneAtPosition()]++
			days, previousDay = days+1, day
		}
	}
	most := 0
	for zone, n := range daysInZone {
		if n >= minHomeZoneDays && 2*n > days {
			return homeZone{isKnown: true, zone: zone, tolerance: min(n-minHomeZoneDays, (2*n-days-1)/2)}
		}
		most = max(most, n)
	}
	return homeZone{isKnown: true, tolerance: max(minHomeZoneDays-1-most, (days-2*most)/2)}
}

// numberedPhoto is a photo with a camera's running number in its name.
type numberedPhoto struct{ number, itemIndex int32 }

// fileNumber returns the number in a name such as "IMG_0042.JPG". Cameras name their files with four
// characters and four digits, and count photos and videos together (CIPA DC-009, 4.3.1).
func fileNumber(name string) (int32, bool) {
	stem := strings.TrimSuffix(name, path.Ext(name))
	if len(stem) != 8 {
		return 0, false
	}
	n, err := strconv.ParseUint(stem[4:], 10, 16)
	return int32(n), err == nil
}

// findNumberedPhotos returns the numbered photos in the order of their numbers.
func (r *clockResolver) findNumberedPhotos() (all []numberedPhoto) {
	for i := range r.items {
		if item := &r.items[i]; item.hasOwnLocalTime() && !item.isDJIVideo() && item.primaryFile().resolve().kind != filetype.VideoClip {
			if number, ok := fileNumber(item.fileName()); ok {
				all = append(all, numberedPhoto{number, int32(i)})
			}
		}
	}
	slices.SortFunc(all, func(x, y numberedPhoto) int { return int(cmp.Or(x.number-y.number, x.itemIndex-y.itemIndex)) })
	return all
}

// adjacentPhotos returns the photos in the item's folder, and within a day of it, that have the
// closest lower and higher numbers. Either may be nil.
func (r *clockResolver) adjacentPhotos(item *gridItem) (before, after *gridItem) {
	number, ok := fileNumber(item.fileName())
	if !ok {
		return nil, nil
	}
	all := r.numbered()
	i, _ := slices.BinarySearchFunc(all, number-maxFileNumberGap, func(p numberedPhoto, n int32) int { return int(p.number - n) })
	for ; i < len(all) && all[i].number <= number+maxFileNumberGap; i++ {
		switch photo := &r.items[all[i].itemIndex]; {
		case photo.dir != item.dir || max(photo.takenUnix-item.takenUnix, item.takenUnix-photo.takenUnix) > daySeconds:
		case all[i].number < number:
			before = photo
		case all[i].number > number:
			return before, photo
		}
	}
	return before, nil
}

// fitBetweenPhotos returns guess, the presumed wall-clock time of an item, unless the file numbers
// contradict it. It then returns the recorded time, shifted by the smallest zone offset that puts the
// item between the adjacent photos.
func (r *clockResolver) fitBetweenPhotos(item *gridItem, guess int64) int64 {
	before, after := r.adjacentPhotos(item)
	if before == nil || after == nil || before.details.Camera != after.details.Camera {
		return guess
	}
	fits := func(t int64) bool { return before.takenUnix-60 <= t && t <= after.takenUnix+60 }
	if fits(guess) {
		return guess
	}
	for _, step := range [...]int64{hourSeconds, hourSeconds / 2} { // most zones differ by whole hours
		for shift := int64(0); shift <= 14*hourSeconds; shift += step {
			for _, t := range [...]int64{item.takenUnix + shift, item.takenUnix - shift} {
				if fits(t) {
					return t
				}
			}
		}
	}
	return guess
}
