package raftnode

import (
	"context"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
)

// The copies of a silent box are restored on other boxes (see package placement). Every box counts
// for how long it has not heard from the others, so that a change of leader loses no time. Only the
// leader of the circle shard commits the hours, after it has asked the boxes that it can reach. No
// date is used: time in which a box is off, suspended or partitioned does not count.

const (
	// absenceQueryInterval is the minimum time between two status queries about absent boxes.
	absenceQueryInterval = 5 * time.Second
	// firstContactGrace is for how long a box that has not been heard yet may get new replicas. A box
	// that has just joined is not passed over for being a moment late.
	firstContactGrace = 30 * time.Second
	// maxAbsenceStep is the most time that counts between two observations.
	maxAbsenceStep = 2 * maxIdlePollInterval
)

// absenceTracker holds what the planner knows about absent boxes beyond the circle state. It is
// owned by the planner's goroutine.
type absenceTracker struct {
	timers     map[ident.BoxID]contactTimer
	observedAt time.Time
	answers    []Status // the status of the reachable boxes; nil while no box is absent
	queriedAt  time.Time
}

// contactTimer measures the time of one box that the circle state does not record yet.
type contactTimer struct {
	recorded circlestate.Absence // the timer starts again when the record changes
	isOnline bool                // at the last observation
	wasHeard bool                // at any observation
	// offlineFor starts again at any contact. onlineFor continues after a short outage, because
	// many internet providers interrupt the line every night.
	offlineFor, onlineFor time.Duration
	// newestBoxAtContact is the result of newestBoxOfSameKeeper at the last contact, or else at the
	// first observation. A newer box is presumed to be a replacement.
	newestBoxAtContact uint64
}

// advance returns the timer after an observation that follows the previous one by elapsed.
func (t contactTimer) advance(isOnline bool, elapsed time.Duration) contactTimer {
	switch {
	case isOnline && t.isOnline:
		t.onlineFor += elapsed
	case isOnline:
		t.offlineFor = 0
	case !t.isOnline:
		t.offlineFor += elapsed
	}
	t.isOnline = isOnline
	return t
}

// observeAbsences advances the timers of the other boxes. It runs on every box.
func (pl *placementPlanner) observeAbsences() {
	t, old := &pl.absenceTracker, pl.absenceTracker.timers
	elapsed := min(time.Since(t.observedAt), maxAbsenceStep)
	t.timers, t.observedAt = map[ident.BoxID]contactTimer{}, time.Now()
	if pl.circleReader.Partitioned() {
		return
	}
	circlestate.Inspect(pl.circleReader, func(v circlestate.View) {
		recorded := v.Absences()
		for _, box := range append(pl.peerTracker.OtherMembers(), pl.cfg.Box) {
			isOnline := pl.peerTracker.IsOnline(box)
			timer, known := old[box]
			if known && timer.recorded == recorded[box] {
				timer = timer.advance(isOnline, elapsed)
			} else {
				timer.recorded, timer.isOnline, timer.offlineFor, timer.onlineFor = recorded[box], isOnline, 0, 0
			}
			timer.wasHeard = timer.wasHeard || isOnline
			if isOnline || !known {
				timer.newestBoxAtContact = newestBoxOfSameKeeper(v.Roster(), box)
			}
			t.timers[box] = timer
		}
	})
}

// newestBoxOfSameKeeper returns the roster revision at which the keeper of box last added a box.
// Gifts for other people do not count.
func newestBoxOfSameKeeper(r *roster.State, box ident.BoxID) (revision uint64) {
	own, _ := r.Box(box)
	for _, b := range r.ActiveBoxes() {
		if b.KeeperID == own.KeeperID && !b.IsUnclaimedGift {
			revision = max(revision, b.StatusRevision)
		}
	}
	return revision
}

// commitAbsences records the hours that have passed, and which boxes are silent or have returned.
// It runs on the leader of the circle shard. again is true if it must be called again soon.
func (pl *placementPlanner) commitAbsences(ctx context.Context) (again bool) {
	t, isAnyAbsent := &pl.absenceTracker, false
	for _, timer := range t.timers {
		isAnyAbsent = isAnyAbsent || !timer.isOnline || timer.recorded.State != circlestate.BoxPresent
	}
	if !isAnyAbsent {
		t.answers = nil
		return false
	}
	if time.Since(t.queriedAt) < absenceQueryInterval {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, commitAttemptTimeout)
	defer cancel()
	var err error
	t.queriedAt = time.Now()
	if t.answers, err = pl.evictionManager.statusCollector.CircleStatus(ctx); err != nil {
		return true
	}
	var cmd circlestate.Command
	var next map[ident.BoxID]circlestate.Absence
	isChanged := false
	circlestate.Inspect(pl.circleReader, func(v circlestate.View) { // on error, nothing changes
		next = pl.nextAbsences(v)
		cmd, isChanged = v.SetAbsencesCommand(next)
	})
	if isChanged && pl.evictionManager.proposeOnce(ctx, cmd) {
		pl.logAbsenceChanges(next)
	}
	return false
}

// nextAbsences returns the absences of v, advanced by the timers and the answers of other boxes.
func (pl *placementPlanner) nextAbsences(v circlestate.View) map[ident.BoxID]circlestate.Absence {
	t, all, hour := &pl.absenceTracker, v.Absences(), pl.cfg.AbsenceHourLength
	hasOutdatedBox := slices.ContainsFunc(t.answers, func(st Status) bool {
		return max(v.FormatLevel(), v.BoxSettings(st.Box).SupportedLevel) < circlestate.SilenceMinFormatLevel
	})
	// A timer can be far ahead if this box alone has not heard from a box, so limit its effect.
	hours := func(d time.Duration) int { return int(min(d, hour+maxAbsenceStep) / hour) }
	for box, timer := range t.timers {
		isReported := slices.ContainsFunc(v.Petitions(), func(p circlestate.Petition) bool { return p.ReportedBox() == box })
		switch {
		case timer.recorded != all[box] || !v.Roster().IsActive(box):
		case timer.isOnline || t.isHeardByOthers(box, min(timer.offlineFor, hour)):
			timer.offlineFor, timer.newestBoxAtContact = 0, newestBoxOfSameKeeper(v.Roster(), box)
			t.timers[box], all[box] = timer, all[box].AfterContact(hours(timer.onlineFor), isReported)
		case !hasOutdatedBox && !pl.peerTracker.MayBeOnline(box):
			isReplaced := newestBoxOfSameKeeper(v.Roster(), box) > timer.newestBoxAtContact // a keeper cannot report their own box
			all[box] = all[box].AfterOutage(hours(timer.offlineFor), isReported || isReplaced)
		}
	}
	return all
}

// isHeardByOthers reports whether a box that answered hears from box, or did within the given time.
func (t *absenceTracker) isHeardByOthers(box ident.BoxID, within time.Duration) bool {
	return slices.ContainsFunc(t.answers, func(st Status) bool {
		return slices.ContainsFunc(st.OtherBoxes, func(b BoxStatus) bool {
			ago := time.Duration(st.Time-b.LastSeen) * time.Millisecond
			return b.Box == box && (b.Online || b.LastSeen != 0 && ago >= 0 && ago < within)
		})
	})
}

func (pl *placementPlanner) logAbsenceChanges(next map[ident.BoxID]circlestate.Absence) {
	for box, a := range next {
		if is, was := a.State, pl.absenceTracker.timers[box].recorded.State; is != was && is == circlestate.BoxSilent {
			pl.log.Info("box is silent, restoring its copies elsewhere", "box", box.Short())
		} else if is != was && is == circlestate.BoxReturned {
			pl.log.Info("silent box has returned", "box", box.Short())
		}
	}
}

// annotateAbsences adds to the planner's input which boxes are offline at this moment, and what
// the leaders of the shards with an absent holder have answered.
func (pl *placementPlanner) annotateAbsences(v circlestate.View, boxes []placement.Box, spaces []placement.Space) {
	for i, b := range boxes {
		timer := pl.absenceTracker.timers[b.ID]
		boxes[i].IsOffline = b.IsOffline || !pl.peerTracker.IsOnline(b.ID) && (timer.wasHeard || timer.offlineFor >= firstContactGrace)
	}
	absences := v.Absences()
	for i := range spaces {
		s := &spaces[i]
		if !slices.ContainsFunc(s.Replicas, func(r placement.Replica) bool { return absences[r.Box].State != circlestate.BoxPresent }) {
			continue
		}
		lead := leaderShardStatus(pl.absenceTracker.answers, s.ID)
		s.HasLeader = lead.IsLeader
		for _, m := range lead.Members {
			r := slices.IndexFunc(s.Replicas, func(r placement.Replica) bool { return r.ID == m.ReplicaID })
			switch {
			case r < 0:
			case m.IsCaughtUp():
				s.CaughtUpBoxes = append(s.CaughtUpBoxes, m.Box)
			case absences[m.Box].State == circlestate.BoxOffline && !m.IsVoter && (m.HasMissingChunks || s.Replicas[r].Role == placement.Voter):
				s.UnfinishedBoxes = append(s.UnfinishedBoxes, m.Box)
			}
		}
	}
}

// leaderShardStatus returns the status of a shard that its leader reported in answers, or the zero
// value if no leader with a majority answered.
func leaderShardStatus(answers []Status, shard ident.ShardID) (lead ShardStatus) {
	for _, st := range answers {
		if sh := st.shardStatus(shard); sh.IsLeader && !sh.Partitioned && sh.Term >= lead.Term {
			lead = sh
		}
	}
	return lead
}

// silentBoxes returns the boxes that the circle state marks as silent and that are still offline.
func (c *circleReader) silentBoxes() (silent []ident.BoxID) {
	circlestate.Inspect(c, func(v circlestate.View) {
		for box, a := range v.Absences() {
			if a.State == circlestate.BoxSilent && !c.peerTracker.IsOnline(box) {
				silent = append(silent, box)
			}
		}
	})
	return silent
}
