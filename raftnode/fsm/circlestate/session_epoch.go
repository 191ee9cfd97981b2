package circlestate

import (
	"time"

	"redhen/provision/roster"
)

// LostBoxGracePeriod is how long the sessions that a box issued stay valid after the keepers declare
// the box permanently lost. It gives the other boxes time to renew those sessions, so that nobody is
// logged out when a box is destroyed, for example in a fire.
const LostBoxGracePeriod = 7 * 24 * time.Hour

// IsInGracePeriod reports whether a box is lost, and the sessions that it has issued are still valid.
func IsInGracePeriod(box roster.Box, now time.Time) bool {
	return box.Status == roster.StatusLost && now.Before(time.UnixMilli(box.LeftAt).Add(LostBoxGracePeriod))
}

// SessionEpochStep returns by how much a SessionEpoch must increase to end all sessions. After a restore
// or a takeover, a lost box may have issued sessions with epochs that the circle has forgotten. While
// those sessions count, the step is large. It depends on the time, in case of a second restore.
func (v View) SessionEpochStep(now time.Time) uint64 {
	const minJump = 1 << 16 // one-time codes have 32 bits for the epoch
	for _, box := range v.Roster().AllBoxes() {
		if IsInGracePeriod(box, now) {
			return minJump + uint64(now.UnixMilli())%minJump
		}
	}
	return 1
}
