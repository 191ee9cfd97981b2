package space

import (
	"errors"
	"fmt"
	"net/http"

	"redhen/appliance/i18n"
)

// ErrFullForOthers: the disk has room, but that is the part which is its keeper's alone.
var ErrFullForOthers = fmt.Errorf("%w for others than the keeper", ErrFull)

// ErrNotGiven: the disk has room, but its keeper gives no more of it.
var ErrNotGiven = fmt.Errorf("%w as far as the keeper gives it", ErrFull)

// ErrPastRoom: whoever owns the space has used up the room that the circle gives them.
var ErrPastRoom = fmt.Errorf("%w for the owner", ErrFull)

// OwnRoomError is ErrPastRoom for the owner themselves, who may know the figures, in bytes, and whom to ask.
type OwnRoomError struct {
	Takes, May int64
	Keepers    []string
}

// Error tells the figures.
func (e *OwnRoomError) Error() string {
	return fmt.Sprintf("%v: %d of %d bytes are taken", ErrPastRoom, e.Takes, e.May)
}

// Unwrap returns ErrPastRoom.
func (e *OwnRoomError) Unwrap() error { return ErrPastRoom }

func explainOwnRoom(w *i18n.Words, err error) (Trouble, bool) {
	e, ok := errors.AsType[*OwnRoomError](err)
	if !ok {
		return Trouble{}, false
	}
	t := said(w, http.StatusInsufficientStorage, "own-room", "takes", w.Bytes(e.Takes), "may", w.Bytes(e.May))
	t.Do = w.Say("trouble.own-room.do", "keepers", w.List(e.Keepers))
	return t, true
}
