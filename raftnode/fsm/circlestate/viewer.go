package circlestate

import (
	"errors"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// Viewer gives read access to a box's copy of the circle state. [raftnode.Node] implements it.
//
// ViewCircleState returns [ErrNoCircle] if the box is in no circle. Any other error that does not
// come from fn means that the state is corrupt or closed. The node logs such errors, so callers
// that can do without an answer use [Read] or [Inspect]. A caller that grants access, deletes data
// or stores a decision must be safe with the zero value, or else use [ReadChecked].
type Viewer interface {
	ViewCircleState(fn func(View) error) error
}

// ViewerFunc is a function that implements [Viewer].
type ViewerFunc func(fn func(View) error) error

// ViewCircleState implements [Viewer].
func (f ViewerFunc) ViewCircleState(fn func(View) error) error { return f(fn) }

// ReadChecked returns what get reads from the circle state. It returns the zero value and no error
// if the box is in no circle, and the zero value with the error if the state cannot be read.
func ReadChecked[T any](from Viewer, get func(View) T) (T, error) {
	var value, zero T
	err := from.ViewCircleState(func(v View) error {
		value = get(v)
		return v.Err()
	})
	if errors.Is(err, ErrNoCircle) {
		return zero, nil
	}
	if err != nil {
		return zero, err
	}
	return value, nil
}

// Read returns what get reads from the circle state. It returns the zero value if the box is in no
// circle or the state cannot be read.
func Read[T any](from Viewer, get func(View) T) T {
	value, _ := ReadChecked(from, get)
	return value
}

// Inspect calls fn with the circle state, unless the box is in no circle or the state is closed. It
// is for callers that set several variables. Unlike with [Read], they keep what fn has read if it
// meets a corrupt record.
func Inspect(from Viewer, fn func(View)) {
	_ = from.ViewCircleState(func(v View) error { // the node logs the error; see Viewer
		fn(v)
		return nil
	})
}

// ReadRoster returns the roster, or nil if the box is in no circle or the state cannot be read.
func ReadRoster(from Viewer) *roster.State { return Read(from, View.Roster) }

// ReadFormatLevel returns the circle's format level, or zero if the box is in no circle or the state
// cannot be read.
func ReadFormatLevel(from Viewer) uint64 { return Read(from, View.FormatLevel) }

// ReadBoxSettings returns the settings of a box, or the zero value if the local box is in no circle
// or the state cannot be read.
func ReadBoxSettings(from Viewer, box ident.BoxID) BoxSettings {
	return Read(from, func(v View) BoxSettings { return v.BoxSettings(box) })
}
