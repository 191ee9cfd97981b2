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

// maxRemnantFiles is how many files one box gives.
const maxRemnantFiles = 4

// pooledRestoreDelay is the time before each try; long when the last was in vain.
func (r *replica) pooledRestoreDelay() time.Duration {
	if r.triedPooledRestore {
		return time.Hour
	}
	return restoreRetryDelay
}

// tryPooledRestore has a stateless replica opened anew with the files of the other holders, if all have said that they
// wait, too, and this one goes first.
func (h *replicaRepairer) tryPooledRestore(ctx context.Context, rep *replica) bool {
	boxes, active := slices.AppendSeq(h.circle.boxesToAsk(rep.Shard), maps.Values(cmp.Or(rep.salvagedState, rep).Members().BoxByReplica)), h.peers.OtherMembers()
	slices.Sort(boxes)
	boxes = slices.DeleteFunc(slices.Compact(boxes), func(box ident.BoxID) bool { return !slices.Contains(active, box) })
	if len(boxes) == 0 || h.circle.Level() < 2 {
		return false
	}
	var remnants []snapshotRef
	for _, box := range boxes {
		var r stateReply
		callCtx, cancel := context.WithTimeout(ctx, peer.CallTimeout)
		err := h.rpc.Call(callCtx, box, serviceState, stateRequest{Shard: rep.Shard, WantRemnants: true}, &r)
		if cancel(); err != nil || !r.Available || len(r.Remnants) > maxRemnantFiles || cmp.Or(r.LogEnd.Compare(rep.LastLogPosition()), cmp.Compare(h.cfg.Box, box)) > 0 {
			return false
		}
		remnants = append(remnants, r.Remnants...)
	}
	paths := make([]string, len(remnants))
	for i, ref := range remnants {
		paths[i] = fmt.Sprintf("%s%sleft%d", rep.Path, statedir.SuffixSnapshot, i) // a start removes it
		if err := h.chunkSync.FetchFile(ctx, ref.Box, ref.Name, paths[i], ref.Size, ref.Hash); err != nil {
			h.log.Warn("fetch what is left of a state", "shard", rep.Shard, "err", err)
			removeFiles(paths[:i+1])
			return false
		}
	}
	h.loopQueue.put(func() {
		rep.pooledFiles = paths
		h.lifecycle.reopen(rep)
	})
	return true
}

// offerRemnants offers the files of a replica that waits for a state, or for its place. Its end is zero unless it could go first.
func (r *replica) offerRemnants() stateReply {
	phase := r.currentPhase()
	if !phase.needsRepair() {
		return stateReply{Available: phase == phaseRunning && r.AppliedIndex() == 0}
	}
	reply := stateReply{Available: true}
	if phase == phaseNoState {
		reply.LogEnd = r.LastLogPosition()
	}
	paths := append([]string{r.Path + statedir.SuffixStateBackup}, r.QuarantinedFiles()...)
	if r.AppliedIndex() > 0 { // an empty one would say that no record is missing
		paths = slices.Insert(paths, 0, r.Path)
	}
	for _, path := range paths[:min(len(paths), maxRemnantFiles)] {
		if size, hash, err := kv.HashFile(path); err == nil {
			name := filepath.Base(path)
			r.chunkSync.OfferFile(name, path)
			context.AfterFunc(r.replicaCtx, func() { r.chunkSync.WithdrawFile(name) })
			reply.Remnants = append(reply.Remnants, snapshotRef{r.cfg.Box, name, size, hash})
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
