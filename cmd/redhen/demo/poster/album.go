package poster

import "time"

// Photo is a picture of the Album.
type Photo struct {
	Picture
	Favourite bool
}

// Name is what a phone would call the photo.
func (p Photo) Name() string { return p.Taken.Format("IMG_20060102_150405.jpg") }

// Album returns some thirty photos of six years. Whatever today is, none
// is of a later day, and four are of this very day in earlier years.
func Album(today time.Time) []Photo {
	wide, tall, square, panorama := [2]int{1080, 720}, [2]int{640, 900}, [2]int{760, 760}, [2]int{1800, 560}
	var album []Photo
	for i, p := range []struct {
		years, days int // ago
		scene       Scene
		light       Light
		size        [2]int
		favourite   bool
	}{
		{0, 1, Hen, Day, square, true}, {0, 1, Hills, Dawn, wide, false}, {0, 2, Lighthouse, Dusk, tall, false},
		{0, 3, Snow, Day, wide, false}, {0, 3, Forest, Mist, tall, false}, {0, 5, Sea, Gold, wide, true},
		{0, 6, City, Night, wide, false}, {0, 8, Balloons, Dawn, tall, false}, {0, 9, Fields, Day, wide, false},
		{0, 36, Birches, Gold, wide, false}, {0, 37, Lake, Dawn, panorama, true}, {0, 39, Dunes, Dusk, square, false},
		{0, 40, Poppies, Day, tall, false}, {0, 41, Hills, Mist, wide, false},
		{0, 130, Sea, Day, tall, false}, {0, 131, Lighthouse, Day, wide, false}, {0, 133, Dunes, Gold, wide, false},
		{1, 0, Lake, Day, wide, true}, {1, 0, Snow, Night, tall, false}, {1, 160, Fields, Gold, square, false},
		{1, 161, Hills, Dusk, tall, false},
		{2, 0, Sea, Dusk, wide, false}, {2, 90, City, Dusk, tall, false}, {2, 92, Forest, Gold, wide, false},
		{3, 200, Poppies, Dawn, wide, false}, {3, 201, Hen, Gold, tall, false}, {3, 203, Birches, Mist, square, false},
		{4, 0, Balloons, Day, wide, true},
		{5, 60, Snow, Dawn, square, false}, {5, 62, Forest, Night, wide, false},
	} {
		hour := [...]int{Dawn: 7, Day: 13, Gold: 18, Dusk: 20, Mist: 9, Night: 22}[p.light]
		taken := time.Date(today.Year()-p.years, today.Month(), today.Day()-p.days, hour, i*17%60, i*29%60, 0, today.Location())
		album = append(album, Photo{Picture{p.scene, p.light, uint64(i), p.size[0], p.size[1], taken}, p.favourite})
	}
	return album
}
