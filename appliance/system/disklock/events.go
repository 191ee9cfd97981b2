package disklock

import (
	"context"
	"crypto/rand"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// The types of this package's entries in the circle's event log. They are stored and never change.
const (
	eventEnabled  = "encryption-on"
	eventDisabled = "encryption-off"
	eventNever    = "encryption-never"
	eventNewCode  = "recovery-code-replaced"
	eventApproved = "unlock-approved"
)

// maxQueuedEvents limits the events that wait for a quorum. Further events are dropped.
const maxQueuedEvents = 32

// queueEvent notes what a keeper has done to a box. Some commands work without a quorum, so
// [Manager.Run] logs the event later. A restart before then loses it.
func (m *Manager) queueEvent(eventType string, by ident.AccountID, id ident.BoxID) {
	box, house := m.readCircle().boxAndHouse(id)
	e := circlestate.Event{Type: eventType, Attrs: map[string]string{"box": box.Name, "house": house.Name}}
	circlestate.Inspect(m.cfg.Node, func(v circlestate.View) { // the event is worth logging without a name
		keeper, _ := v.Account(by)
		e.Attrs["keeper"] = keeper.LoginName
	})
	command := circlestate.Command{LogEvent: &e}
	rand.Read(command.ID[:]) // a retry with this ID has no second effect
	select {
	case m.events <- command:
		m.wakeUp()
	default:
	}
}

// logQueuedEvents appends the queued events to the event log in order.
func (m *Manager) logQueuedEvents(ctx context.Context) error {
	for m.nextEvent != nil || len(m.events) > 0 {
		if m.nextEvent == nil {
			m.nextEvent = new(<-m.events)
		}
		if _, err := m.proposeCommand(ctx, *m.nextEvent); err != nil {
			return err
		}
		m.nextEvent = nil
	}
	return nil
}
