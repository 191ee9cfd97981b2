package device

import (
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// The types of the events that say that a user's files or an album have started again empty. They name
// only an owner, whose name can change.
const (
	filesRestartedEvent = "files-anew"
	albumRestartedEvent = "album-anew"
)

// lossLog is what the event log says about lost files. Its times are in Unix milliseconds.
type lossLog struct {
	lostAt map[ident.ShardID]int64 // when each space has last lost files
	// startsAt is the time of the oldest event if the log may have dropped earlier ones, or else zero.
	startsAt int64
}

// addLosses marks the checks of the devices whose photos may be among files that the circle has lost.
func (t *Tracker) addLosses(acc circlestate.Account, devices []Status, checks []Check) error {
	var losses lossLog
	err := t.cfg.ViewCircleState(func(v circlestate.View) error {
		losses = readLossLog(v)
		return nil
	})
	if err != nil {
		return err
	}
	for i, s := range devices {
		c := &checks[i]
		since := max(t.Settings(acc.ID, s.ID).ReviewedAt, s.createdAt)
		if losses.startsAt > since {
			c.HasUnrecordedPast = true
			c.Until = max(c.Until, losses.startsAt)
		}
		for id, at := range losses.lostAt {
			if at > since && slices.Contains(c.Spaces, id) {
				c.HasLostFiles = true
				c.Until = max(c.Until, at)
			}
		}
	}
	return nil
}

// readLossLog finds the damaged lists and the restarts. For a space that has ever started again, the
// latest restart of any space of its kind counts.
func readLossLog(v circlestate.View) lossLog {
	losses := lossLog{lostAt: map[ident.ShardID]int64{}}
	lastOfType := map[string]int64{}
	events := v.Events(circlestate.MaxEvents)
	for _, e := range events {
		lastOfType[e.Type] = max(lastOfType[e.Type], e.Time)
		if loss, isLoss := e.AsDataLossEvent(); isLoss {
			losses.lostAt[loss.Space] = max(losses.lostAt[loss.Space], e.Time)
		}
	}
	if len(events) == circlestate.MaxEvents {
		losses.startsAt = events[len(events)-1].Time
	}
	for _, sp := range v.Spaces() {
		if placement, _ := v.Placement(sp.ID); placement.LastResetEra == 0 {
			continue
		}
		restart := albumRestartedEvent
		if v.IsPersonalSpace(sp) {
			restart = filesRestartedEvent
		}
		losses.lostAt[sp.ID] = max(losses.lostAt[sp.ID], lastOfType[restart])
	}
	return losses
}
