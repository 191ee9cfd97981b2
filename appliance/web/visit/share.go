package visit

import "redhen/appliance/line"

// share is what the visitors of all links get of a box at a time.
type share struct {
	*line.Line
	looks line.Places // lists and small pictures
	makes line.Places // large pictures and passwords
	zips  line.Places
}

func newShare(l *line.Line) *share {
	return &share{Line: l, looks: line.NewPlaces(4), makes: line.NewPlaces(1), zips: line.NewPlaces(3)}
}
