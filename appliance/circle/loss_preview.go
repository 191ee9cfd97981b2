package circle

import (
	"fmt"

	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// ErrWrongConfirmation says that the name that was typed is not that of the house.
var ErrWrongConfirmation = fmt.Errorf("not the name of the house")

// LossPreview is a box that somebody wants to declare gone.
type LossPreview struct {
	Box              roster.Box
	House            string
	SignaturesNeeded int // keepers who must say so
	// Signers are those who could.
	Signers Signers
}

// PreviewLoss finds a box that may be declared gone or, when stolen, as stolen, which it may be
// when it has left, too; ErrNoBox when there is none of the name.
func (c *Circle) PreviewLoss(box string, stolen bool) (l LossPreview, err error) {
	kind := roster.KindDeclareLost
	if stolen {
		kind = roster.KindDeclareStolen
	}
	body, err := c.removalBody(kind, box, "")
	if err != nil {
		return l, err
	}
	err = c.readState(func(v circlestate.View) error {
		l.Box, _ = v.Roster().Box(body.Box)
		h, _ := v.Roster().House(l.Box.House)
		l.House, l.SignaturesNeeded = h.Name, v.Roster().RemovalThreshold(body)
		l.Signers = removalSigners(v, body)
		return nil
	})
	return l, err
}
