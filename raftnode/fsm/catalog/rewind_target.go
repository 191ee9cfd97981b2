package catalog

import (
	"maps"
	"slices"
)

// rewindTarget is the state that a rewind aims at for one node.
type rewindTarget struct {
	state    nodeState
	timeline timeline
	isNew    bool // the rewind undoes the node's creation
	// isChangedByOthers means that a device other than [RewindRequest.Device] has created or changed
	// the node since the requested time.
	isChangedByOthers bool
	// keepsRemoval means that the node was deleted after the requested time, and that the rewind
	// does not undo this.
	keepsRemoval bool
	withheld     Withdrawals // what the rewind leaves as it is, because it would give access back
	isReshared   bool        // the rewind does give access back
}

// targetOf returns the target for the entry e, whose location is at.
func (p *rewindPlanner) targetOf(e Entry, at nodeLocation) rewindTarget {
	since := p.request.Time
	l := p.timelineOf(e, at, since, p.now)
	earlier := l.stateAt(since)
	t := rewindTarget{state: earlier, timeline: l, isNew: l.createdAt > since}
	if p.request.Device == "" && p.guard == nil {
		return t
	}
	changes := l.netChangesAfter(since)
	if p.request.Device != "" {
		t.state, t.isChangedByOthers = undoDevice(l.current, changes, p.request.Device)
		t.isChangedByOthers = t.isChangedByOthers || t.isNew && earlier.Device != p.request.Device
		t.isNew = t.isNew && !t.isChangedByOthers
	}
	if p.guard != nil {
		p.guard.restrictPlace(e, &t, changes)
		p.guard.restrictProps(&t, changes)
		t.isReshared = t.isReshared && !t.state.isWithheld()
	}
	t.keepsRemoval = l.current.RemovedAt != 0 && t.state.RemovedAt != 0 && t.state.RemovedAt != earlier.RemovedAt
	if t.isNew { // nothing of it would have come back
		t.withheld, t.isReshared = Withdrawals{}, false
		t.isNew = !t.keepsRemoval
	}
	return t
}

// transition is a change together with the state to which it led.
type transition struct {
	nodeChange
	after nodeState
}

func (c transition) changesPlace() bool { return c.Before.place() != c.after.place() }

func (c transition) isRemoval() bool { return c.Before.RemovedAt == 0 && c.after.RemovedAt != 0 }

func (c transition) changedProps() []string {
	return changedProps(c.Before.DeadProps, c.after.DeadProps)
}

// writesContent reports whether the change stored a content, even if the file already had it.
func (c transition) writesContent() bool {
	if !c.Before.hasSameContent(c.after) || c.Before.ModTime != c.after.ModTime {
		return true
	}
	return !c.changesPlace() && len(c.changedProps()) == 0
}

// netChangesAfter returns the changes after a date, newest first. It leaves out the changes that a
// rewind has undone, together with that rewind.
func (l timeline) netChangesAfter(date int64) (list []transition) {
	for i := len(l.changes) - 1; i >= 0 && l.changes[i].Date > date; i-- {
		c := transition{l.changes[i], l.stateAfter(i)}
		undone := -1 // the first of the changes that c has undone
		for j := i; c.IsRewind && undone < 0 && j >= 0 && l.changes[j].Date > date; j-- {
			if l.changes[j].Before.looksLike(c.after) {
				undone = j
			}
		}
		if undone >= 0 {
			i = undone
		} else {
			list = append(list, c)
		}
	}
	return list
}

// looksLike reports whether two states differ in nothing that a rewind restores.
func (s nodeState) looksLike(other nodeState) bool {
	return s.place() == other.place() && s.hasSameContent(other) && s.ModTime == other.ModTime &&
		len(changedProps(s.DeadProps, other.DeadProps)) == 0
}

func (s *nodeState) setPlace(from nodeState) {
	s.Dir, s.Name, s.RemovedAt = from.Dir, from.Name, from.RemovedAt
	s.WasUnsent = from.WasUnsent
}

// setProp sets a property, or deletes it if value is nil. It does not modify the earlier map.
func (s *nodeState) setProp(name string, value []byte) {
	props := map[string][]byte{}
	maps.Copy(props, s.DeadProps)
	props[name] = value
	if value == nil {
		delete(props, name)
	}
	s.DeadProps = props
}

// undoDevice returns the state s without a device's changes, which are listed newest first among
// those of other devices. The place, the content and each property go back separately, and no
// further than to the last change that another device made to them. A node that another device has
// changed does not return to the trash, unless that device put it there.
func undoDevice(s nodeState, changes []transition, device DeviceID) (_ nodeState, isChangedByOthers bool) {
	var isPlaceKept, isContentKept bool
	var keptProps []string
	for _, c := range changes {
		if c.Device != device {
			isPlaceKept = isPlaceKept || c.changesPlace()
			isContentKept = isContentKept || c.writesContent()
			keptProps = append(keptProps, c.changedProps()...)
			// A box sets some properties by itself, which does not make the node anybody else's.
			isChangedByOthers = isChangedByOthers || c.Device != "" || isPlaceKept || isContentKept
			continue
		}
		if c.changesPlace() && !isPlaceKept && !(isChangedByOthers && c.Before.RemovedAt != 0) {
			s.setPlace(c.Before)
		}
		if !isContentKept {
			s.Size, s.Content, s.ModTime = c.Before.Size, c.Before.Content, c.Before.ModTime
		}
		for _, name := range c.changedProps() {
			if !slices.Contains(keptProps, name) {
				s.setProp(name, propValue(c.Before.DeadProps, name))
			}
		}
	}
	return s, isChangedByOthers
}
