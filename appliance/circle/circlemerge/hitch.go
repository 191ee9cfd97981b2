package circlemerge

import (
	"errors"

	"redhen/appliance/circle"
	"redhen/appliance/i18n"
	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// Hitch says why two circles do not become one. Nothing was changed.
type Hitch struct {
	// Why is a short code that never changes: one of those below, or of the directory.
	Why string
	// Boxes are those that have to be updated first, each with its house.
	Boxes []Place
}

// Place is a box and its house, by their names.
type Place struct {
	Box   string `cbor:"1,keyasint"`
	House string `cbor:"2,keyasint"`
}

func (p Place) impossible() bool {
	return errors.Join(roster.CheckName(p.Box), roster.CheckName(p.House)) != nil
}

// What stands in Hitch.Why and in directory.Engagement.Why, beside the codes of a refused directory.Marry.
const (
	OldHere       = "old-here"       // boxes of this circle have to be updated first
	OldThere      = "old-there"      // boxes of the other one have to
	Away          = "away"           // the inviter is not in reach
	Own           = "own"            // the invite is one of this circle
	Engaged       = "engaged"        // this circle is about to join one already
	NoneAsked     = "none-asked"     // it is not
	TooLarge      = "too-large"      // its records are
	Rejected      = "rejected"       // a keeper there said no
	Ended         = "ended"          // the invite holds no more
	CalledOff     = "called-off"     // by a keeper here
	ApplicantLost = "applicant-lost" // the box that was handing the records over went offline
	TooLate       = "too-late"       // to call it off: the records are being handed over
)

// Error names the code.
func (h *Hitch) Error() string { return "the circles do not join: " + h.Why }

// Say tells a person what happened, and the one thing to do.
func (h *Hitch) Say(w *i18n.Words) string {
	key := "marry.no." + h.Why
	if h.Why == OldThere && len(h.Boxes) == 0 {
		key += ".unnamed"
	}
	if !w.Has(key) {
		key = "marry.no.other"
	}
	var places []string
	for _, p := range h.Boxes {
		places = append(places, w.Place(p.Box, p.House))
	}
	return w.Say(key, "places", w.List(places), "most", circle.MaxPeople)
}

// behind returns the boxes that keep a circle below a level.
func behind(v circlestate.View, level uint64) (list []Place) {
	for _, b := range v.Behind(level) {
		h, _ := v.Roster().House(b.House)
		list = append(list, Place{b.Name, h.Name})
	}
	return list
}

// final returns the hitch in an error of a call, nil where another try may do better.
func final(err error) *Hitch {
	if no, ok := errors.AsType[*pair.Refusal](err); ok && no.Code != pair.Busy && no.Code != pair.Garbage {
		return &Hitch{Why: Ended}
	}
	h, _ := errors.AsType[*Hitch](err)
	return h
}
