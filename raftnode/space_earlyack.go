package raftnode

import (
	"cmp"
	"context"
	"strings"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/replica/outbox"
	"redhen/raftnode/storage/kv"
)

// A write that was answered before it was decided is promised (package outbox). Here the promise is kept, and its author
// is told where it did not come true as it was meant.

// acceptOutcome reports whether an outcome is the last word on a write.
func (s *Space) acceptOutcome(p *outbox.PendingWrite, out catalog.Outcome) bool {
	if out.Status.IsRejected() && s.level() < 2 && isBindingAck(p) { // the circle may have risen while this box was away
		ctx, cancel := context.WithTimeout(s.lifetime, attemptTimeout)
		defer cancel()
		_ = s.loop.barrier(ctx, ident.CircleShard) // without an answer, see restoreIfRejected
	}
	return p.AcceptOutcome(out.Status)
}

// restoreIfRejected keeps a promise by the means of level 1, which refuses a Put all the same: it restores the bytes, and
// puts that result in the place of the refusal. It is false while that is not decided.
func (s *Space) restoreIfRejected(ctx context.Context, p *outbox.PendingWrite, res *entry.Result) bool {
	// mutant: no promises at level 1
	if !res.Write.Status.IsRejected() || res.Write.Node == catalog.Root || !isBindingAck(p) {
		return true
	}
	w := catalog.Write{ // under an ID that follows from the write's: once, however often that comes back
		ID: p.ID.RestoreID(), Author: p.Author, Time: p.Time, HouseName: p.HouseName,
		Op: catalog.Op{Kind: catalog.Restore, Node: res.Write.Node},
	}
	restored, err := s.proposeWrite(ctx, w.ForLevel(s.level()))
	if err != nil || restored.NeedsRetry() {
		return false
	}
	*res = restored
	return true
}

// reportUnexpectedOutcome has the diary tell the author when a yes did not come true as it was meant.
func (s *Space) reportUnexpectedOutcome(p *outbox.PendingWrite, out catalog.Outcome) {
	w := p.ForProposal(catalog.Level, false)
	switch op := w.Op; {
	case !w.EarlyAck || w.Author == "" || s.circle.isSpacePurged(s.id):
	case out.Status == catalog.ConflictCopy:
		s.eventLog.pending.add(fileEventKey{circlestate.ConflictCopyCreated, w.Author}, s.pathOf(out.Dir, out.Name))
	case out.Status.IsRejected() && (op.Kind == catalog.Move || op.Kind == catalog.Remove || op.Kind == catalog.Put && w.MustSucceed()):
		s.eventLog.pending.add(fileEventKey{circlestate.AckedWriteRejected, w.Author}, s.pathOf(op.Dir, cmp.Or(op.Name, op.ToName)))
	}
}

// pathOf returns a name with its folders, as far as they are known here.
func (s *Space) pathOf(dir catalog.NodeID, name string) string {
	var folders string
	if rep := s.localReplica(); rep != nil {
		_ = viewWithWrites(rep, nil, func(v catalog.View) error { // the name alone will do
			folders, _ = v.Path(dir)
			return nil
		})
	}
	return strings.TrimLeft(folders+"/"+name, "/")
}

// seenArrivals returns catalog.Op.SeenArrivals by what readers see here.
func (s *Space) seenArrivals(rep *replica, op catalog.Op) (seen uint64) {
	if op.Kind == catalog.Remove || op.Overwrite {
		_ = s.withView(rep, func(v catalog.View) error { // what cannot be read holds nothing up
			seen = v.SeenArrivals(op, s.cfg.Box)
			return nil
		})
	}
	return seen
}

// isBindingAck reports whether a write was promised, and makes something.
func isBindingAck(p *outbox.PendingWrite) bool {
	w := p.ForProposal(catalog.Level, false)
	return w.MustSucceed()
}

// predictStatuses tells of each write what the state that readers see here would make of it; zero where that cannot be read.
func (s *Space) predictStatuses(ws []catalog.Write) []catalog.Status {
	predicted := make([]catalog.Status, len(ws))
	if rep := s.servingReplica(); rep != nil {
		_ = s.withView(rep, func(v catalog.View) error {
			layer := kv.NewLayer(v.Reader)
			for i, w := range ws {
				out, _ := catalog.Apply(layer, 0, w, nil)
				predicted[i] = out.Status
			}
			return nil
		})
	}
	return predicted
}
