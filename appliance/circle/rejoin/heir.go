package rejoin

import (
	"bytes"
	"slices"

	"redhen/provision/roster"
)

// mayFollow reports whether this box may act on latest, which extends its own roster mine. No keeper
// has signed a takeover with a [roster.Heir], so a thief could have made it. The box reports such a
// takeover as a [Fork], and follows it only after a keeper has chosen that side.
func (m *Manager) mayFollow(mine, latest *roster.State) bool {
	return !latest.HasHeirSince(mine) || m.recordFork(mine, mine, latest, nil).isRemoteChosen
}

// mayChoose reports whether the keeper key may sign the choice. Anybody who was a keeper before the
// fork may choose either side. A keeper of an inherited side may only give up that side.
func (f *Fork) mayChoose(key []byte, choice forkSideChoice) bool {
	isKeeperIn := func(r *roster.State) bool {
		return slices.ContainsFunc(r.ActiveBoxes(), func(b roster.Box) bool { return bytes.Equal(b.KeeperKey, key) })
	}
	givesUp := func(loser, winner *roster.State) bool {
		return loser.HasHeirSince(f.commonRoster) && isKeeperIn(loser) && choice.WinnerHead == firstDivergentHead(winner, f.commonRoster)
	}
	return isKeeperIn(f.commonRoster) || givesUp(f.localRoster, f.remoteRoster) || givesUp(f.remoteRoster, f.localRoster)
}
