package status

import (
	"context"
	"crypto/sha256"
	"slices"
	"strconv"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// recordInterval is how often the recorder looks.
const recordInterval = 15 * time.Second

// Run keeps the diary until ctx ends, and returns nil. What the directory decides
// it notes itself; Run adds what boxes see. Only the box that leads the circle's
// records writes, and what stands in the diary already is not said again: so every
// event is there once, whoever saw it.
func (m *Monitor) Run(ctx context.Context) error {
	tick := time.NewTicker(recordInterval)
	defer tick.Stop()
	var idle idlePeriod
	for {
		select {
		case <-ctx.Done():
			m.historyMu.Lock()
			defer m.historyMu.Unlock()
			m.saveHistory(m.cfg.Now())
			return nil
		case <-tick.C:
		}
		if idle.trySkipPoll(m.cfg) {
			continue
		}
		idle = startIdlePeriod(m.cfg)
		if err := m.recordOnce(ctx); err != nil && ctx.Err() == nil {
			idle = idlePeriod{}
			m.cfg.Logger.Debug("diary", "err", err)
		}
	}
}

func (m *Monitor) recordOnce(ctx context.Context) error {
	f, err := m.collectFacts(ctx, idleStatusMaxAge)
	if err != nil {
		return err
	}
	if m.recordedFacts.Store(&f); !isCircleLeader(f) {
		return nil
	}
	var eventLog []circlestate.Event
	err = m.cfg.Node.ViewCircleState(func(v circlestate.View) error {
		eventLog = v.Events(circlestate.MaxEvents)
		return nil
	})
	if err != nil {
		return err
	}
	for _, e := range newEvents(BuildReport(f), eventLog, m.cfg.OfflineEventDelay) {
		if err := m.LogEvent(ctx, e); err != nil {
			return err
		}
	}
	return nil
}

func isCircleLeader(f Facts) bool {
	return slices.ContainsFunc(f.BoxStatuses, func(st raftnode.Status) bool {
		return st.Box == f.Self && slices.ContainsFunc(st.Shards, func(sh raftnode.ShardStatus) bool {
			return sh.Shard == ident.CircleShard && sh.IsLeader
		})
	})
}

// newEvents lists what the diary does not say yet. It is pure; rows are the newest first.
func newEvents(r Report, eventLog []circlestate.Event, offlineAfter time.Duration) (list []circlestate.Event) {
	for _, h := range r.Houses {
		if e, ok := houseOutageEvent(r, h, eventLog, offlineAfter); ok {
			list = append(list, e)
		}
		for _, b := range h.Boxes {
			if e, ok := scrubEvent(h, b, eventLog); ok {
				list = append(list, e)
			}
		}
	}
	if e, ok := takeoverGapEvent(r, eventLog); ok {
		list = append(list, e)
	}
	if e, ok := replicasCompleteEvent(r, eventLog); ok {
		list = append(list, e)
	}
	return list
}

// UpdateEvent is the row of an update that did well. key tells it from all others.
func UpdateEvent(key, box, house, release string) circlestate.Event {
	return newEvent(eventUpdated, key, "box", box, "house", house, "release", release)
}

// UpdateRollbackEvent is the row of an update after which the box went back by itself. After a pause
// it takes the release from friends again; 0: it does not.
func UpdateRollbackEvent(key, box, house, release string, pause time.Duration) circlestate.Event {
	e := newEvent(eventUpdateRolledBack, key, "box", box, "house", house, "release", release)
	if pause > 0 {
		e.Attrs["pause"] = strconv.Itoa(int(pause.Hours()))
	}
	return e
}

// HangEvent is the row of a box that did not answer any more and was started again. key tells
// it from all others.
func HangEvent(key, box, house string) circlestate.Event {
	return newEvent(eventBoxHung, key, "box", box, "house", house)
}

// KeyRepairEvent is the row of a box that found its key again. key tells it from all others.
func KeyRepairEvent(key, box, house string) circlestate.Event {
	return newEvent(eventKeyRepaired, key, "box", box, "house", house)
}

// LogEvent writes a row into the diary, once however often it is said.
func (m *Monitor) LogEvent(ctx context.Context, e circlestate.Event) error {
	id := sha256.Sum256([]byte("redhen diary " + e.Type + " " + e.Attrs["key"]))
	_, err := m.cfg.Node.ProposeCommand(ctx, circlestate.Command{ID: [16]byte(id[:16]), LogEvent: &e})
	return err
}

// newEvent makes a row; key tells it from all others of its kind.
func newEvent(code, key string, pairs ...string) circlestate.Event {
	e := circlestate.Event{Type: code, Attrs: map[string]string{"key": key}}
	for i := 0; i+1 < len(pairs); i += 2 {
		e.Attrs[pairs[i]] = pairs[i+1]
	}
	return e
}

// houseOutageEvent tells that a house went away or came back.
func houseOutageEvent(r Report, h House, eventLog []circlestate.Event, offlineAfter time.Duration) (circlestate.Event, bool) {
	last := newestEvent(eventLog, h.Name, eventHouseOffline, eventHouseOnline)
	wasOffline := last != nil && last.Type == eventHouseOffline
	since := h.Connection.Since
	switch isOffline := h.Connection.Kind == ConnOffline; {
	case isOffline && !wasOffline && !since.IsZero() && r.Time.Sub(since) >= offlineAfter:
		at := strconv.FormatInt(since.UnixMilli(), 10)
		return newEvent(eventHouseOffline, h.Name+" "+at, "house", h.Name, "since", at), true
	case !isOffline && wasOffline:
		at := last.Attrs["since"]
		return newEvent(eventHouseOnline, h.Name+" "+at, "house", h.Name, "since", at), true
	}
	return circlestate.Event{}, false
}

// replicasCompleteEvent tells that after something had happened all copies are complete again.
func replicasCompleteEvent(r Report, eventLog []circlestate.Event) (circlestate.Event, bool) {
	last := newestEvent(eventLog, "", eventReplicasComplete, eventBoxLost, eventTakeover, eventBoxStolen, eventBoxSplitOff, eventBoxRetired, eventBoxAdmitted, eventHouseOnline)
	if last == nil || last.Type == eventReplicasComplete || !r.IsFullyReplicated() {
		return circlestate.Event{}, false
	}
	least := len(r.Houses)
	for _, s := range r.Spaces {
		least = min(least, len(s.Houses))
	}
	return newEvent(eventReplicasComplete, strconv.FormatInt(last.Time, 10), "houses", strconv.Itoa(least)), true
}

// newestEvent finds the newest row of some kinds, about a house when one is named.
func newestEvent(eventLog []circlestate.Event, house string, codes ...string) *circlestate.Event {
	for i := range eventLog {
		if slices.Contains(codes, eventLog[i].Type) && (house == "" || eventLog[i].Attrs["house"] == house) {
			return &eventLog[i]
		}
	}
	return nil
}
