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

// recordInterval is how often [Monitor.Run] polls the state of the circle for events to log.
const recordInterval = 15 * time.Second

// Run maintains the circle's event log until ctx is done, and then returns nil. The replicated
// state machine logs its own changes, and Run adds what boxes observe, such as outages. Run writes
// only on the box that is the Raft leader of the circle state, and it skips events that the log
// already has. Every event therefore appears once, whichever box observed it.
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
			m.cfg.Logger.Debug("cannot record connection flood in the event log", "err", err)
		}
	}
}

// recordOnce collects the facts about the circle's health once. If this box is the Raft leader of
// the circle state, it also appends the resulting new events to the event log.
func (m *Monitor) recordOnce(ctx context.Context) error {
	f, err := m.collectFacts(ctx, idleStatusMaxAge)
	if err != nil {
		return err
	}
	if m.recordedFacts.Store(&f); !isCircleLeader(f) {
		return nil
	}
	var eventLog []circlestate.Event
	err = m.cfg.RaftNode.ViewCircleState(func(v circlestate.View) error {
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
		return st.Box == f.LocalBoxID && slices.ContainsFunc(st.Shards, func(sh raftnode.ShardStatus) bool {
			return sh.Shard == ident.CircleShard && sh.IsLeader
		})
	})
}

// newEvents returns the events that follow from the report r and are not in eventLog yet. A house
// gets an outage event once it has been offline for offlineAfter. newEvents is a pure function. The
// log must be ordered newest first.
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

// UpdateEvent returns the event log entry for a successful software update of a box. key must be
// unique to this update, because events with the same key are logged only once.
func UpdateEvent(key, box, house, release string) circlestate.Event {
	return newEvent(eventUpdated, key, "box", box, "house", house, "release", release)
}

// UpdateRollbackEvent returns the event log entry for a software update that the box rolled back
// automatically. key must be unique to this rollback. pause is how long the box waits before it
// fetches the release from other boxes again, and 0 means that it does not fetch it again.
func UpdateRollbackEvent(key, box, house, release string, pause time.Duration) circlestate.Event {
	e := newEvent(eventUpdateRolledBack, key, "box", box, "house", house, "release", release)
	if pause > 0 {
		e.Attrs["pause"] = strconv.Itoa(int(pause.Hours()))
	}
	return e
}

// HangEvent returns the event log entry for a box that stopped responding and was restarted. key
// must be unique to this incident, because events with the same key are logged only once.
func HangEvent(key, box, house string) circlestate.Event {
	return newEvent(eventBoxHung, key, "box", box, "house", house)
}

// KeyRepairEvent returns the event log entry for a box that recovered its private key. The argument
// key is not that private key. It identifies the incident, so that the event is logged only once.
func KeyRepairEvent(key, box, house string) circlestate.Event {
	return newEvent(eventKeyRepaired, key, "box", box, "house", house)
}

// LogEvent appends an event to the event log. It is idempotent: an event with the same code and key
// is logged only once.
func (m *Monitor) LogEvent(ctx context.Context, e circlestate.Event) error {
	id := sha256.Sum256([]byte("redhen diary " + e.Type + " " + e.Attrs["key"]))
	_, err := m.cfg.RaftNode.ProposeCommand(ctx, circlestate.Command{ID: [16]byte(id[:16]), LogEvent: &e})
	return err
}

// newEvent returns an event with the given code and attributes. The key distinguishes it from all
// other events with that code.
func newEvent(code, key string, pairs ...string) circlestate.Event {
	e := circlestate.Event{Type: code, Attrs: map[string]string{"key": key}}
	for i := 0; i+1 < len(pairs); i += 2 {
		e.Attrs[pairs[i]] = pairs[i+1]
	}
	return e
}

// houseOutageEvent returns the event for a house that has gone offline or come back. It returns
// false if there is nothing new to log.
func houseOutageEvent(r Report, h House, eventLog []circlestate.Event, offlineAfter time.Duration) (circlestate.Event, bool) {
	last := newestEvent(eventLog, h.Name, eventHouseOffline, eventHouseBackOnline)
	wasOffline := last != nil && last.Type == eventHouseOffline
	since := h.Connection.Since
	switch isOffline := h.Connection.Kind == ConnOffline; {
	case isOffline && !wasOffline && !since.IsZero() && r.Time.Sub(since) >= offlineAfter:
		at := strconv.FormatInt(since.UnixMilli(), 10)
		return newEvent(eventHouseOffline, h.Name+" "+at, "house", h.Name, "since", at), true
	case !isOffline && wasOffline:
		at := last.Attrs["since"]
		return newEvent(eventHouseBackOnline, h.Name+" "+at, "house", h.Name, "since", at), true
	}
	return circlestate.Event{}, false
}

// replicasCompleteEvent returns the event that says that all replicas are complete again after an
// outage or a membership change. It returns false if there is nothing new to log.
func replicasCompleteEvent(r Report, eventLog []circlestate.Event) (circlestate.Event, bool) {
	last := newestEvent(eventLog, "", eventReplicasComplete, eventBoxLost, eventTakeover, eventBoxStolen, eventBoxSplitOff, eventBoxRetired, eventBoxAdmitted, eventHouseBackOnline)
	if last == nil || last.Type == eventReplicasComplete || !r.IsFullyReplicated() {
		return circlestate.Event{}, false
	}
	least := len(r.Houses)
	for _, s := range r.Spaces {
		least = min(least, len(s.HousesWithCompleteCopy))
	}
	return newEvent(eventReplicasComplete, strconv.FormatInt(last.Time, 10), "houses", strconv.Itoa(least)), true
}

// newestEvent returns the newest event with one of the given codes, or nil. If house is not empty,
// it considers only events about that house.
func newestEvent(eventLog []circlestate.Event, house string, codes ...string) *circlestate.Event {
	for i := range eventLog {
		if slices.Contains(codes, eventLog[i].Type) && (house == "" || eventLog[i].Attrs["house"] == house) {
			return &eventLog[i]
		}
	}
	return nil
}

// EventRetryDelay is the delay between attempts to write an event while the circle state cannot be
// written.
const EventRetryDelay = 10 * time.Second
