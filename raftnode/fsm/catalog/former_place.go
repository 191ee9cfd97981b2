package catalog

import (
	"bytes"
	"cmp"
)

// A box cancels the write of a file that is deleted before another box has room for it. A later
// write puts the content into the trash as a node of its own. The code in this file gives that node
// the history that the content had at the box, so that a rewind restores it.

// maxFormerPlaces limits [Op.FormerPlaces].
const maxFormerPlaces = 32

// FormerPlace says where a content was current between two dates in Unix milliseconds.
type FormerPlace struct {
	Dir   NodeID `cbor:"1,keyasint,omitzero"`
	Name  string `cbor:"2,keyasint"`
	From  int64  `cbor:"3,keyasint"`
	Until int64  `cbor:"4,keyasint"`
}

func (f FormerPlace) isInvalid() bool {
	return CheckName(f.Name) != nil || f.From < 0 || f.Until < f.From
}

// FormerPlaces returns the latest places at which the content of the Put w was current as the
// deleted file n. If n was deleted with its directory, the last place ends with that deletion.
func (v View) FormerPlaces(w Write, n NodeID, now Clock) (places []FormerPlace) {
	e, at, ok := v.retainedEntry(n)
	if !ok {
		return nil
	}
	l, from, content := v.timelineOf(e, at, w.Time, now), w.Time, w.Op.Content.Fingerprint()
	if len(w.Op.FormerPlaces) > 0 {
		from = w.Op.FormerPlaces[0].From
	}
	end := now.WallTime
	if r, ok := v.trashEntryOf(n); ok { // the undo of a rewind would skip a file with a later date
		end = min(end, cmp.Or(r.StoredRemovalDate, r.RemovedAt))
	}
	for _, c := range append(l.changes, nodeChange{Before: l.current, Date: end}) {
		if c.Date > from && c.Before.RemovedAt == 0 && c.Before.Content == content {
			places = append(places, FormerPlace{c.Before.Dir, c.Before.Name, from, c.Date})
		}
		from = max(from, c.Date)
	}
	return places[max(0, len(places)-maxFormerPlaces):]
}

// recordFormerPlaces stores the history of the new trash entry e, and backdates its creation.
func (t *writeTxn) recordFormerPlaces(e *Entry) {
	if len(t.op.FormerPlaces) == 0 {
		return
	}
	e.CreatedAt, e.ChangedAt = t.op.FormerPlaces[0].From, t.op.FormerPlaces[0].From
	state, date, key := t.stateOf(*e, nodeLocation{}), e.CreatedAt, t.historyKey(e.Node)
	state.WasUnsent = true
	for i, f := range t.op.FormerPlaces {
		state.Dir, state.Name = f.Dir, f.Name
		if state.RemovedAt = earliestTime; f.From > date {
			t.putHistoryRow(append(key, byte(2*i)), nodeChange{Before: state, Date: f.From})
		}
		state.RemovedAt, date = 0, f.Until
		t.putHistoryRow(append(key, byte(2*i+1)), nodeChange{Before: state, Date: f.Until})
	}
}

// preferUnsentFiles keeps a file in the trash if unsent content had its place at the requested time.
// Such a file is what the canceled write left in the tree instead of that content.
func (p *rewindPlanner) preferUnsentFiles() {
	winners := map[place]*rewindNode{}
	for _, n := range p.ordered {
		if w := winners[n.then]; n.wasUnsent && (w == nil || bytes.Compare(n.id[:], w.id[:]) < 0) {
			winners[n.then] = n
			p.addUnchangedFile(n.then)
		}
	}
	for _, n := range p.ordered {
		if w := winners[n.then]; w != nil && w != n && !n.isDir && !n.wasSkipped {
			n.then.isRemoved = true
		}
	}
}

// addUnchangedFile adds the file at a place to the scope if it has not changed.
func (p *rewindPlanner) addUnchangedFile(at place) {
	e, ok := p.entryByName(at.dir, at.name)
	if !ok || e.IsDir || at.isRemoved || p.nodes[e.Node] != nil {
		return
	}
	if n, differs := p.compare(e, nodeLocation{Dir: e.Dir, Name: e.Name}); !differs {
		if p.add(n); p.nodes[at.dir] != nil {
			p.nodes[at.dir].unchangedFiles--
		}
	}
}
