package raftnode

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/network/peer"
	"redhen/raftnode/storage/kv"
)

// Where no holder of a shard has a state to give, each would wait for the others. But states are the same at all, and
// disks seldom spoil the same record: of those that have their logs, the one with the longest fetches all files that are
// left, and restores from them together. That log has all that was committed, and the others fetch the outcome.

// maxLeft is how many files one box gives.
const maxLeft = 4

// poolAfter is the time before each try; long when the last was in vain.
func (r *replica) poolAfter() time.Duration {
	if r.pooled {
		return time.Hour
	}
	return restoreRetry
}

// pool has a stateless replica opened anew with the files of the other holders, if all have said that they
// wait, too, and this one goes first.
func (h *healer) pool(ctx context.Context, rep *replica) bool {
	boxes, active := slices.AppendSeq(h.circle.whomToAsk(rep.Shard), maps.Values(cmp.Or(rep.standIn, rep).Members().Boxes)), h.peers.Others()
	slices.Sort(boxes)
	boxes = slices.DeleteFunc(slices.Compact(boxes), func(box ident.BoxID) bool { return !slices.Contains(active, box) })
	if len(boxes) == 0 || h.circle.Level() < 2 {
		return false
	}
	var left []snapshotRef
	for _, box := range boxes {
		var r stateReply
		try, end := context.WithTimeout(ctx, peer.CallFor)
		err := h.line.Call(try, box, serviceState, stateCall{Shard: rep.Shard, Left: true}, &r)
		if end(); err != nil || !r.Have || len(r.Left) > maxLeft || cmp.Or(r.End.Compare(rep.LogEnd()), cmp.Compare(h.cfg.Box, box)) > 0 {
			return false
		}
		left = append(left, r.Left...)
	}
	paths := make([]string, len(left))
	for i, ref := range left {
		paths[i] = fmt.Sprintf("%s%sleft%d", rep.Path, statedir.DotSnapshot, i) // a start removes it
		if err := h.exchange.FetchFile(ctx, ref.Box, ref.Name, paths[i], ref.Size, ref.Hash); err != nil {
			h.log.Warn("fetch what is left of a state", "shard", rep.Shard, "err", err)
			removeFiles(paths[:i+1])
			return false
		}
	}
	h.mail.put(func() {
		rep.gathered = paths
		h.lifecycle.reopen(rep)
	})
	return true
}

// offerLeft offers the files of a replica that waits for a state, or for its place. Its end is zero unless it could go first.
func (r *replica) offerLeft() stateReply {
	phase := r.in()
	if !phase.waits() {
		return stateReply{Have: phase == running && r.Applied() == 0}
	}
	reply := stateReply{Have: true}
	if phase == stateless {
		reply.End = r.LogEnd()
	}
	paths := append([]string{r.Path + statedir.DotSecond}, r.Damaged()...)
	if r.Applied() > 0 { // an empty one would say that no record is missing
		paths = slices.Insert(paths, 0, r.Path)
	}
	for _, path := range paths[:min(len(paths), maxLeft)] {
		if size, hash, err := kv.HashFile(path); err == nil {
			name := filepath.Base(path)
			r.exchange.Offer(name, path)
			context.AfterFunc(r.life, func() { r.exchange.Withdraw(name) })
			reply.Left = append(reply.Left, snapshotRef{r.cfg.Box, name, size, hash})
		}
	}
	return reply
}

// removeFiles removes files that are litter at worst.
func removeFiles(paths []string) {
	for _, path := range paths {
		os.Remove(path)
	}
}
