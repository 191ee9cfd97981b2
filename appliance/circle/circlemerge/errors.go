package circlemerge

import (
	"errors"

	"redhen/appliance/circle"
	"redhen/appliance/i18n"
	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// RefusedError says why two circles do not become one. Nothing was changed.
type RefusedError struct {
	// Reason is a short code that never changes: one of those below, or of the directory.
	Reason string
	// OutdatedBoxes are those that have to be updated first, each with its house.
	OutdatedBoxes []BoxLocation
}

// BoxLocation is a box and its house, by their names.
type BoxLocation struct {
	Box   string `cbor:"1,keyasint"`
	House string `cbor:"2,keyasint"`
}

func (p BoxLocation) hasInvalidName() bool {
	return errors.Join(roster.ValidateName(p.Box), roster.ValidateName(p.House)) != nil
}

// What stands in RefusedError.Reason and in directory.PendingMerge.Why, beside the codes of a refused directory.Marry.
const (
	ReasonLocalOutdated   = "old-here"       // boxes of this circle have to be updated first
	ReasonRemoteOutdated  = "old-there"      // boxes of the other one have to
	ReasonInviterOffline  = "away"           // the inviter is not in reach
	ReasonOwnTicket       = "own"            // the invite is one of this circle
	ReasonAlreadyPending  = "engaged"        // this circle is about to join one already
	ReasonNotPending      = "none-asked"     // it is not
	ReasonTooLarge        = "too-large"      // its records are
	ReasonRejected        = "rejected"       // a keeper there said no
	ReasonTicketInvalid   = "ended"          // the invite holds no more
	ReasonCancelled       = "called-off"     // by a keeper here
	ReasonApplicantLost   = "applicant-lost" // the box that was handing the records over went offline
	ReasonTooLateToCancel = "too-late"       // to call it off: the records are being handed over
)

// Error names the code.
func (h *RefusedError) Error() string { return "the circles do not join: " + h.Reason }

// Translate tells a person what happened, and the one thing to do.
func (h *RefusedError) Translate(w *i18n.Translator) string {
	key := "marry.no." + h.Reason
	if h.Reason == ReasonRemoteOutdated && len(h.OutdatedBoxes) == 0 {
		key += ".unnamed"
	}
	if !w.HasMessage(key) {
		key = "marry.no.other"
	}
	var places []string
	for _, p := range h.OutdatedBoxes {
		places = append(places, w.FormatPlace(p.Box, p.House))
	}
	return w.Translate(key, "places", w.JoinList(places), "most", circle.MaxUsers)
}

// outdatedBoxes returns the boxes that keep a circle below a level.
func outdatedBoxes(v circlestate.View, level uint64) (list []BoxLocation) {
	for _, b := range v.BoxesBelowLevel(level) {
		h, _ := v.Roster().House(b.House)
		list = append(list, BoxLocation{b.Name, h.Name})
	}
	return list
}

// permanentRefusal returns the hitch in an error of a call, nil where another try may do better.
func permanentRefusal(err error) *RefusedError {
	if refusal, ok := errors.AsType[*pair.RefusalError](err); ok && refusal.Code != pair.CodeInviterBusy && refusal.Code != pair.CodeMalformed {
		return &RefusedError{Reason: ReasonTicketInvalid}
	}
	h, _ := errors.AsType[*RefusedError](err)
	return h
}
