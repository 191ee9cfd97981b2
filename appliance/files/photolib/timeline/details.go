package timeline

import (
	"encoding/json"
	"iter"
	"math"
	"sync"

	"redhen/appliance/files/photolib/thumbstore"
	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
	"redhen/appliance/media/places"
)

// placeIndex holds the places of all items.
type placeIndex struct {
	distinctPlaces   []places.Place // begins with the unknown place
	placeIndexOfItem []int32        // for each item, an index in distinct
}

// locationCell is a location, rounded to about 100 metres. The photos in a cell share one lookup.
type locationCell struct{ north, east int32 }

const cellsPerDegree = 1000

func cellAt(at photometa.Location) locationCell {
	return locationCell{int32(math.Round(at.Latitude * cellsPerDegree)), int32(math.Round(at.Longitude * cellsPerDegree))}
}

// place returns the place at the centre of the cell. The zero cell is an unknown place.
func (c locationCell) place() places.Place {
	if c == (locationCell{}) {
		return places.Place{}
	}
	return places.Lookup(float64(c.north)/cellsPerDegree, float64(c.east)/cellsPerDegree)
}

// placeCache remembers the places of cells. The successive timelines of a space share it, so that an
// upload does not cause all places to be looked up again. It is safe for concurrent use.
type placeCache struct {
	mu             sync.Mutex // guards the fields below
	distinctPlaces []places.Place
	byCell         map[locationCell]int32 // indexes in distinct, as in byPlace
	byPlace        map[places.Place]int32
}

// lookUp finds the place of each item. fileCount is the number of files in the whole tree.
func (c *placeCache) lookUp(items []gridItem, fileCount int) placeIndex {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byCell == nil || len(c.byCell) > 2*fileCount { // start afresh if the cache is new, or if most of its cells belong to deleted photos
		c.distinctPlaces, c.byCell, c.byPlace = []places.Place{{}}, map[locationCell]int32{}, map[places.Place]int32{{}: 0}
	}
	ofItem := make([]int32, len(items))
	for i := range items {
		if items[i].details.Position == (thumbstore.Position{}) {
			continue
		}
		at := cellAt(items[i].details.Location())
		n, ok := c.byCell[at]
		if !ok {
			p := at.place()
			if n, ok = c.byPlace[p]; !ok {
				n, c.distinctPlaces = int32(len(c.distinctPlaces)), append(c.distinctPlaces, p)
				c.byPlace[p] = n
			}
			c.byCell[at] = n
		}
		ofItem[i] = n
	}
	return placeIndex{c.distinctPlaces, ofItem}
}

// LookUpPlaces finds the place of every item now, and indexes the keywords if there are any.
// Otherwise the first search has to wait for that.
func (o *Timeline) LookUpPlaces() {
	if o.index.places(); o.index.keywordsOfFile != nil {
		o.index.textIndexes()
	}
}

// PlaceCounts returns the number of items at each known place.
func (o *Timeline) PlaceCounts() map[places.Place]int {
	counts := map[places.Place]int{}
	for _, g := range o.PlaceGroups() {
		counts[g.Place] += g.Count
	}
	return counts
}

// PlaceGroup describes items that were taken at one place.
type PlaceGroup struct {
	Place places.Place
	// FirstIndex is the index of the newest of the Count items.
	FirstIndex, Count int
}

// PlaceGroups returns the known places, beginning with that of the newest item. A place occurs once
// for each source that has items there.
func (o *Timeline) PlaceGroups() (groups []PlaceGroup) {
	numbers := map[*places.Place]int{} // indexes in groups, from 1
	for i := range o.Len() {
		_, pi, at := o.locate(o.unfilteredIndex(i))
		if p := pi.placeOf(at); p != nil && numbers[p] > 0 {
			groups[numbers[p]-1].Count++
		} else if p != nil {
			groups = append(groups, PlaceGroup{*p, i, 1})
			numbers[p] = len(groups)
		}
	}
	return groups
}

// WherePlace returns a timeline of the items at the known places for which matches returns true.
func (o *Timeline) WherePlace(matches func(places.Place) bool) *Timeline {
	return o.selectItems(func(source *Shared, at int32) bool {
		p := o.indexOfSource(source).placeOf(at)
		return p != nil && matches(*p)
	})
}

// placeOf returns the place of an item, or nil if it is unknown.
func (pi *photoIndex) placeOf(at int32) *places.Place {
	if located := pi.places(); located.placeIndexOfItem[at] > 0 {
		return &located.distinctPlaces[located.placeIndexOfItem[at]]
	}
	return nil
}

// Place returns the place at which the photo was taken. It is zero if the photo has no location.
func (ph Photo) Place() places.Place { return cellAt(ph.Location).place() }

// NewestFilePerCamera iterates over the cameras of the own items.
// It yields the newest file from each camera, and begins with the camera that was used last.
func (o *Timeline) NewestFilePerCamera() iter.Seq2[thumbstore.CameraID, File] {
	return func(yield func(thumbstore.CameraID, File) bool) {
		seen, previous := map[thumbstore.CameraID]bool{0: true}, thumbstore.CameraID(0)
		for i := range o.Len() {
			m := o.itemAt(i)
			if id := m.details.Camera; o.isShared(i) {
				continue
			} else if id != previous && !seen[id] {
				if seen[id] = true; !yield(id, m.dir.fileAt(m.fileIndex)) {
					return
				}
			}
			previous = m.details.Camera
		}
	}
}

// FilesWithOutdatedMetadata iterates over the files whose metadata was read by an earlier release.
func (o *Timeline) FilesWithOutdatedMetadata() iter.Seq[File] { return filesOf(o.index.outdatedFiles) }

// CountWithOutdatedMetadata returns the number of files in [Timeline.FilesWithOutdatedMetadata].
func (o *Timeline) CountWithOutdatedMetadata() int { return len(o.index.outdatedFiles) }

func filesOf(list []fileRef) iter.Seq[File] {
	return func(yield func(File) bool) {
		for _, r := range list {
			if !yield(r.dir.fileAt(r.fileIndex)) {
				return
			}
		}
	}
}

// ImportedAlbums returns the titles of the albums that contained a file before it was imported.
func ImportedAlbums(info space.Info) (titles []string) {
	if value := info.Props[photometa.AlbumsProp]; len(value) == 0 || json.Unmarshal(value, &titles) != nil {
		return nil
	}
	return titles
}
