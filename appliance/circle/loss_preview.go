package circle

import (
	"redhen/appliance/i18n"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// ErrWrongHouseNameConfirmation means that the name that the user typed as confirmation is not the name of
// the house.
var ErrWrongHouseNameConfirmation = i18n.InField("confirm", i18n.Conflict("confirm", "error.confirm"))

// DeclareLostPreview describes a box that a keeper wants to declare lost, and the signatures that this
// takes.
type DeclareLostPreview struct {
	Box              roster.Box
	HouseName        string
	SignaturesNeeded int // number of keepers who must sign
	// EligibleSigners are the keepers who are entitled to sign.
	EligibleSigners EligibleSigners
}

// PreviewDeclareLost looks up a box that can be declared lost or, if stolen is true, stolen. A box that
// has already left the circle can still be declared stolen. The error is [ErrBoxNotFound] if no such box
// has that name.
func (c *Circle) PreviewDeclareLost(box string, stolen bool) (l DeclareLostPreview, err error) {
	kind := roster.KindDeclareLost
	if stolen {
		kind = roster.KindDeclareStolen
	}
	body, err := c.boxRemovalChangeBody(kind, box, "", "")
	if err != nil {
		return l, err
	}
	err = c.readState(func(v circlestate.View) error {
		l.Box, _ = v.Roster().Box(body.RemovedBox)
		h, _ := v.Roster().House(l.Box.House)
		l.HouseName, l.SignaturesNeeded = h.Name, v.Roster().SignaturesNeededForRemoval(body)
		l.EligibleSigners = boxRemovalSigners(v, body)
		return nil
	})
	return l, err
}
