package raftnode

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/replica/outbox"
)

// deferredOverlay is the part of a [writeOverlay] that shows the deferred files of the outbox. The
// cost of a change to it or to the state does not depend on the number of files.
type deferredOverlay struct {
	base    overlayBase
	writes  map[catalog.NodeID][]*outbox.PendingWrite // of all deferred files
	files   *catalog.NewFiles
	untried []catalog.NodeID        // not yet offered to files
	refused map[catalog.NodeID]bool // files does not accept them, for example because of a conflict
	ranges  []writeRange            // the writes that files has had since it was last empty
	version uint64                  // counts the changes
}

// update records the changes that [outbox.Outbox.TakeVisibleWrites] has returned.
func (d *deferredOverlay) update(changes map[catalog.NodeID][]*outbox.PendingWrite) {
	for node, ps := range changes {
		if d.writes == nil {
			d.writes, d.files, d.refused = map[catalog.NodeID][]*outbox.PendingWrite{}, catalog.NewFileSet(), map[catalog.NodeID]bool{}
		}
		d.version++
		d.files.Remove(node)
		delete(d.refused, node)
		if delete(d.writes, node); ps != nil {
			d.writes[node], d.untried = ps, append(d.untried, node)
		}
	}
	if len(d.writes) == 0 {
		*d = deferredOverlay{version: d.version}
	}
}

// applyTo adds the deferred files to v. It returns the writes that the caller has to apply instead.
func (d *deferredOverlay) applyTo(v *readView) (refused []catalog.Write) {
	if d.base.rep != v.rep {
		d.files, d.ranges, d.untried = catalog.NewFileSet(), nil, slices.Collect(maps.Keys(d.writes))
		clear(d.refused)
	} else if d.base != v.base() {
		d.untried = slices.AppendSeq(d.untried, maps.Keys(d.refused))
		clear(d.refused)
	}
	d.untried = append(d.untried, d.files.SetBase(v.Reader, d.base != v.base())...)
	var added []catalog.WriteID
	for _, node := range d.inOrder(d.untried) {
		if !d.files.Add(d.writesOf(node)) {
			d.refused[node] = true
			continue
		}
		for _, p := range d.writes[node] {
			added = append(added, p.ID)
		}
	}
	if d.base, d.untried = v.base(), nil; len(added) > 0 {
		d.ranges = mergeWriteRanges(d.ranges, writeRangesOf(added))
	}
	v.Reader, v.pendingDigest, v.uncommittedWrites = d.files.Reader(), v.pendingDigest.Extend(fmt.Append(nil, d.version)), mergeWriteRanges(v.uncommittedWrites, d.ranges)
	for _, node := range d.inOrder(slices.Collect(maps.Keys(d.refused))) {
		refused = append(refused, d.writesOf(node)...)
	}
	return refused
}

// inOrder returns those of the files that are still deferred, oldest first and each only once.
func (d *deferredOverlay) inOrder(nodes []catalog.NodeID) []catalog.NodeID {
	nodes = slices.DeleteFunc(nodes, func(n catalog.NodeID) bool { return d.writes[n] == nil })
	slices.SortFunc(nodes, func(a, b catalog.NodeID) int {
		p, q := d.writes[a][0], d.writes[b][0]
		return cmp.Or(cmp.Compare(p.Time, q.Time), cmp.Compare(p.ID.Seq, q.ID.Seq), slices.Compare(a[:], b[:]))
	})
	return slices.Compact(nodes)
}

func (d *deferredOverlay) writesOf(node catalog.NodeID) (ws []catalog.Write) {
	for i, p := range d.writes[node] {
		ws = append(ws, p.Write)
		ws[i].EarlyAck = true
	}
	return ws
}
