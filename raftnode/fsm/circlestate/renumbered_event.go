package circlestate

import (
	"strconv"
	"strings"

	"redhen/provision/ident"
)

// RenumberedFilesEvent is a row of the diary: files got a number when their space switched to level 2, at which their
// names count as those of others. It is for their owner's eyes alone.
type RenumberedFilesEvent struct {
	Owner        ident.AccountID
	Paths        []string // as they are now; of a long one its end
	OmittedCount int      // for whose paths the row had no place
}

const (
	eventTypeRenumbered = "names-numbered"
	// MaxRenumberedPaths is how many paths such a row has at most.
	MaxRenumberedPaths = 14
)

// ToEvent returns the row as it is stored.
func (n RenumberedFilesEvent) ToEvent() *Event {
	attrs := map[string]string{"account": string(n.Owner), "more": strconv.Itoa(n.OmittedCount + max(len(n.Paths)-MaxRenumberedPaths, 0))}
	for i, path := range n.Paths[:min(len(n.Paths), MaxRenumberedPaths)] {
		attrs[strconv.Itoa(i)] = strings.ToValidUTF8(path[max(len(path)-maxTextLen, 0):], "")
	}
	return &Event{Type: eventTypeRenumbered, Attrs: attrs}
}

// AsRenumberedFilesEvent reads such a row; false for any other.
func (e Event) AsRenumberedFilesEvent() (n RenumberedFilesEvent, ok bool) {
	if e.Type != eventTypeRenumbered {
		return n, false
	}
	n.Owner = ident.AccountID(e.Attrs["account"])
	n.OmittedCount, _ = strconv.Atoi(e.Attrs["more"]) // a text that is no number counts as none
	for i := range MaxRenumberedPaths {
		if path := e.Attrs[strconv.Itoa(i)]; path != "" {
			n.Paths = append(n.Paths, path)
		}
	}
	return n, true
}
