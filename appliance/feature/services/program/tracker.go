package program

import (
	"slices"
	"time"

	"redhen/appliance/feature/services/hosting"
	"redhen/appliance/health/facts"
	"redhen/provision/ident"
	"redhen/provision/roster"
)

const (
	// A program is nearly full from nearlyFullPercent of its space for data, until it falls below
	// roomyPercent. It must stay so for nearlyFullDelay, because temporary files come and go.
	nearlyFullPercent = 90
	roomyPercent      = 85
	nearlyFullDelay   = 2 * time.Minute
	// failureClearDelay bridges the restart of a program, after which a container has yet to fail again.
	failureClearDelay = 3 * time.Minute
	// noStandbyDelay gives keepers the time to allow a new program, and boxes the time to restart.
	noStandbyDelay = 10 * time.Minute
	// maxStandbySilence is how long a box counts as what it last was while it is offline or preparing. A
	// shorter outage of its house raises no alert either.
	maxStandbySilence = 24 * time.Hour
	// maxUnconfirmedTime is how long a problem is still reported while no box can tell whether it lasts.
	maxUnconfirmedTime = 10 * time.Minute
)

// condition turns repeated observations into a state that does not flap. The zero value is not raised.
type condition struct {
	isRaised bool
	since    time.Time // the first of the observations that have shown the problem
	lastSeen time.Time // the last of them
}

// observe raises the condition once the problem has been present at each observation for raiseDelay, and
// clears it once the problem has been absent for clearDelay.
func (c *condition) observe(isPresent bool, raiseDelay, clearDelay time.Duration) {
	now := time.Now()
	if !isPresent {
		if !c.isRaised || now.Sub(c.lastSeen) >= clearDelay {
			*c = condition{}
		}
		return
	}
	if c.since.IsZero() {
		c.since = now
	}
	c.lastSeen = now
	c.isRaised = c.isRaised || now.Sub(c.since) >= raiseDelay
}

// skip stands for an observation that tells nothing about the problem.
func (c *condition) skip() {
	if time.Since(c.lastSeen) >= maxUnconfirmedTime {
		*c = condition{}
	}
}

// readiness says whether a box could take a program over. Higher values are better.
type readiness int

const (
	unwillingOrUnfit readiness = iota // its keeper has declined, or could allow the program in vain
	needsAttention                    // its keeper has not answered, or has allowed it but the box cannot run it
	ready
)

// knownReadiness is the last answer of a box that showed its readiness.
type knownReadiness struct {
	readiness
	at time.Time
}

// tracker follows the problems of one program over time. The zero value knows of none.
type tracker struct {
	nearlyFull, failing, alone condition

	failingNames  []string
	boxes         map[ident.BoxID]knownReadiness
	bestElsewhere readiness // among the boxes of the houses that do not run the program
}

// observe takes the statuses of those of the circle's boxes that have answered.
func (t *tracker) observe(boxes []roster.Box, statuses []hosting.BoxStatus) {
	t.observeSpace(statuses)
	t.observeContainers(statuses)
	t.observeStandbys(boxes, statuses)
}

// problems returns false if the program has none.
func (t *tracker) problems(name string, hasSeveralContainers bool) (facts.Program, bool) {
	p := facts.Program{
		Name:                 name,
		HasSeveralContainers: hasSeveralContainers,
		IsNearlyFull:         t.nearlyFull.isRaised,
		LacksStandby:         t.alone.isRaised && t.bestElsewhere == needsAttention,
		IsBoundToOneHouse:    t.alone.isRaised && t.bestElsewhere == unwillingOrUnfit,
	}
	if t.failing.isRaised {
		p.FailingContainers = t.failingNames
	}
	return p, t.nearlyFull.isRaised || t.failing.isRaised || t.alone.isRaised
}

// findHolder returns the status of the box that runs the program, or else of one at which it has failed.
func findHolder(statuses []hosting.BoxStatus) (hosting.BoxStatus, bool) {
	for _, state := range []hosting.State{hosting.StateRunning, hosting.StateStarting, hosting.StateFailed} {
		if i := slices.IndexFunc(statuses, func(s hosting.BoxStatus) bool { return s.State == state }); i >= 0 {
			return statuses[i], true
		}
	}
	return hosting.BoxStatus{}, false
}

// usesAtLeast reports whether a program has filled the given share of the space that it has at a box.
func usesAtLeast(s hosting.BoxStatus, percent int64) bool {
	return s.IsDiskFull || (s.UsedBytes > 0 && 100*s.UsedBytes >= percent*int64(s.Allowed.DiskMiB)<<20)
}

func (t *tracker) observeSpace(statuses []hosting.BoxStatus) {
	holder, _ := findHolder(statuses)
	if holder.UsedBytes == 0 { // a box measures with each snapshot
		t.nearlyFull.skip()
		return
	}
	var limit int64 = nearlyFullPercent
	if t.nearlyFull.isRaised {
		limit = roomyPercent
	}
	t.nearlyFull.observe(usesAtLeast(holder, limit), nearlyFullDelay, 0)
}

// observeContainers includes the standbys, because a failing program moves from box to box.
func (t *tracker) observeContainers(statuses []hosting.BoxStatus) {
	var names []string
	for _, s := range statuses {
		names = append(names, s.FailingContainers...)
	}
	if len(names) > 0 {
		slices.Sort(names)
		t.failingNames = slices.Compact(names)
	}
	t.failing.observe(len(names) > 0, 0, failureClearDelay)
}

func (t *tracker) observeStandbys(boxes []roster.Box, statuses []hosting.BoxStatus) {
	t.updateReadiness(boxes, statuses)
	holder, _ := findHolder(statuses)
	i := slices.IndexFunc(boxes, func(b roster.Box) bool { return b.ID == holder.Box })
	if i < 0 {
		t.alone.skip()
		return
	}
	var elsewhere []readiness
	for _, b := range boxes {
		if b.House != boxes[i].House && !b.IsUnclaimedGift {
			elsewhere = append(elsewhere, t.boxes[b.ID].readiness)
		}
	}
	t.bestElsewhere = ready // a circle of one house has a fault of its own
	if len(elsewhere) > 0 {
		t.bestElsewhere = slices.Max(elsewhere)
	}
	t.alone.observe(t.bestElsewhere != ready, noStandbyDelay, 0)
}

// updateReadiness gives a box from which nothing is known the benefit of the doubt.
func (t *tracker) updateReadiness(boxes []roster.Box, statuses []hosting.BoxStatus) {
	known := map[ident.BoxID]knownReadiness{}
	for _, b := range boxes {
		last, ok := t.boxes[b.ID]
		if !ok {
			last = knownReadiness{ready, time.Now()}
		}
		if last.readiness == ready && time.Since(last.at) >= maxStandbySilence {
			last.readiness = needsAttention
		}
		known[b.ID] = last
	}
	for _, s := range statuses {
		if r, ok := readinessOf(s); ok {
			known[s.Box] = knownReadiness{r, time.Now()}
		}
	}
	t.boxes = known
}

// readinessOf returns false for a state that leaves the question open. A blocked box, for example, is
// preparing during each further attempt.
func readinessOf(s hosting.BoxStatus) (_ readiness, isKnown bool) {
	switch s.State {
	case hosting.StateReady, hosting.StateStarting, hosting.StateRunning, hosting.StateFailed:
		return ready, true
	case hosting.StateBlocked:
		return needsAttention, true
	case hosting.StateDeclined:
		return unwillingOrUnfit, true
	case hosting.StateNotAllowed:
		if s.Problem != "" {
			return unwillingOrUnfit, true
		}
		return needsAttention, true
	}
	return 0, false
}
