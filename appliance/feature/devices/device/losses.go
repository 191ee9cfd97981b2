package device

import (
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// restartedEventType is the type of the event that says that a user's files have started again empty.
const restartedEventType = "files-anew"

// addLosses marks the checks of the devices whose photos may be among files that the circle has lost.
func (t *Tracker) addLosses(acc circlestate.Account, devices []Status, checks []Check) error {
	lostAt, err := t.lastLosses(acc)
	if err != nil {
		return err
	}
	for i, s := range devices {
		c := &checks[i]
		since := max(t.Settings(acc.ID, s.ID).ReviewedAt, s.createdAt)
		for id, at := range lostAt {
			if at > since && slices.Contains(c.Spaces, id) {
				c.HasLostFiles = true
				c.Until = max(c.Until, at)
			}
		}
	}
	return nil
}

// lastLosses returns when each space has last lost files, in Unix milliseconds, as far as the event log
// tells. It covers all damaged lists, and the restarts of the user's own space.
func (t *Tracker) lastLosses(acc circlestate.Account) (map[ident.ShardID]int64, error) {
	lostAt := map[ident.ShardID]int64{}
	err := t.cfg.ViewCircleState(func(v circlestate.View) error {
		for _, e := range v.Events(circlestate.MaxEvents) {
			if loss, isLoss := e.AsDataLossEvent(); isLoss {
				lostAt[loss.Space] = max(lostAt[loss.Space], e.Time)
			} else if e.Type == restartedEventType && e.Attrs["name"] == acc.LoginName {
				lostAt[acc.PersonalSpace] = max(lostAt[acc.PersonalSpace], e.Time)
			}
		}
		return nil
	})
	return lostAt, err
}
