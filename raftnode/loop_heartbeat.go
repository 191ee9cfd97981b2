package raftnode

import (
	"encoding/binary"
	"hash/fnv"
	"maps"
	"slices"
	"time"

	"redhen/provision/ident"
)

// heartbeatTracker is who is there: one beat per pair of boxes and second, whatever the
// number of shards. It belongs to the loop.
type heartbeatTracker struct {
	*nodeCore
	loop       *raftLoop
	keepalive  *keepaliveSender
	peerStates map[ident.BoxID]*peerState
}

// peerState is what was heard of one box.
type peerState struct {
	frameTiming
	heartbeatCodec
	lastHeartbeat time.Time // of the last beat; zero before the first, and when silence was noticed
	lastSeen      time.Time // of the last beat, whatever came after
	onlineSince   time.Time // of the first beat without a break
	bootID        uint64
	pendingEcho   int64 // its Sent, to be echoed
	arrivedAt     time.Time
	rtt           time.Duration
}

// isOnline reports whether the box was heard lately.
func (b *heartbeatTracker) isOnline(box ident.BoxID) bool {
	if box == b.cfg.Box {
		return true
	}
	p := b.peerStates[box]
	return p != nil && !p.lastHeartbeat.IsZero() && b.now().Sub(p.lastHeartbeat) < offlineTimeout
}

// onlineSince returns since when the box has been heard without a break, zero when it is not.
func (b *heartbeatTracker) onlineSince(box ident.BoxID) time.Time {
	if !b.isOnline(box) {
		return time.Time{}
	}
	return b.peerStates[box].onlineSince
}

// sendAll beats to every box of the circle, and notices who fell silent.
func (b *heartbeatTracker) sendAll() {
	for _, box := range b.peers.OtherMembers() {
		p := b.stateOf(box)
		hb := &heartbeat{BootID: b.bootID, SleepDigest: b.loop.sleepDigest(b.cfg.Box, box), SentAt: b.now().UnixNano()}
		if p.pendingEcho != 0 {
			hb.Echo, hb.EchoDelay = p.pendingEcho, b.now().Sub(p.arrivedAt).Nanoseconds()
			p.pendingEcho = 0
		}
		if b.isOnline(box) {
			hb.Watermarks = b.watermarks.NextUpdate(box)
		}
		b.sendTo(box, p, hb)
	}
	b.keepalive.reset()
	b.detectOfflineBoxes()
}

// sendTo sends a beat in as few bytes as the box can read.
func (b *heartbeatTracker) sendTo(to ident.BoxID, p *peerState, hb *heartbeat) {
	if short := p.encodeShort(*hb); short != nil {
		b.cfg.Net.Send(to, short)
		return
	}
	b.loop.enqueueMessage(to, func(f *frame) { f.Heartbeat = hb }, 64+hb.Watermarks.Size())
	if p.shouldSendKeepalive() {
		b.loop.sendFrame(to) // first: what a box reads is forgotten with its boot number
		b.sendKeepalive(to)
	}
}

func (b *heartbeatTracker) handleShortHeartbeat(from ident.BoxID, short []byte) {
	b.recordFrame(from)
	if hb, ok := b.stateOf(from).decodeShort(short); ok {
		b.handleHeartbeat(from, hb)
	}
}

// detectOfflineBoxes wakes what is shared with boxes that fell silent, also those that
// are in the circle no more and are sent nothing.
func (b *heartbeatTracker) detectOfflineBoxes() {
	for _, box := range slices.Sorted(maps.Keys(b.peerStates)) {
		if p := b.peerStates[box]; !p.lastHeartbeat.IsZero() && !b.isOnline(box) {
			p.lastHeartbeat = time.Time{}
			b.log.Info("box fell silent", "box", box.Short())
			b.peers.ForgetRTT(box)
			b.loop.wakeShared(box, true)
		}
	}
	b.loop.wakeLeaderlessShards()
}

// wakeLeaderlessShards has the others wake the shards that are awake here and know no
// leader: it may sleep, and a replica without a vote never asks for one.
func (l *raftLoop) wakeLeaderlessShards() {
	for shard, g := range l.groups {
		if g.asleep || g.leaderID != 0 || g.rep.failure() != nil || g.rep.timeWithoutLeader() < offlineTimeout {
			continue
		}
		for _, box := range g.membership.BoxByReplica {
			if box != l.cfg.Box && l.heartbeats.isOnline(box) {
				l.enqueueMessage(box, func(f *frame) { f.Wake = append(f.Wake, wakeRequest{shard}) }, 16)
			}
		}
	}
}

func (b *heartbeatTracker) stateOf(box ident.BoxID) *peerState {
	p := b.peerStates[box]
	if p == nil {
		p = &peerState{}
		b.peerStates[box] = p
	}
	return p
}

// handleHeartbeat takes a beat. A box that is new, back or restarted, and one whose word on
// what it leads differs from ours, wakes what we share with it.
func (b *heartbeatTracker) handleHeartbeat(from ident.BoxID, hb heartbeat) {
	p, now := b.stateOf(from), b.now()
	fresh := p.lastHeartbeat.IsZero() || p.bootID != hb.BootID
	if fresh {
		p.onlineSince = now
		b.interruptions.count.Add(1)
		b.log.Info("box is there", "box", from.Short())
	}
	p.heartbeatCodec.recordReceived(hb, fresh)
	p.lastHeartbeat, p.lastSeen, p.bootID, p.pendingEcho, p.arrivedAt = now, now, hb.BootID, hb.SentAt, now
	if hb.Echo != 0 {
		if rtt := time.Duration(now.UnixNano() - hb.Echo - hb.EchoDelay); rtt >= 0 && rtt < time.Minute {
			p.rtt = rtt
		}
	}
	switch {
	case fresh:
		b.loop.forgetProgress(from)
		b.loop.restartSnapshotsTo(from)
		b.loop.wakeShared(from, false)
	case hb.SleepDigest != b.loop.sleepDigest(from, b.cfg.Box):
		b.loop.wakeLedBy(from)
	}
	if b.watermarks.HandleHeartbeat(from, hb.BootID, hb.Echo != 0, hb.Watermarks) {
		b.loop.onWatermarksReported(from)
	}
	b.peers.RecordHeartbeat(from, time.Unix(0, hb.SentAt), p.rtt)
}

// sleepDigest sums up the sleeping shards that leader leads and other shares, with
// their terms; a replica that stopped does not sleep, so that the others find
// another leader. Both boxes compute it from what they know; a difference wakes.
func (l *raftLoop) sleepDigest(leader, other ident.BoxID) uint64 {
	var shards []ident.ShardID
	for shard, g := range l.groups {
		if g.asleep && g.rep.failure() == nil && g.leaderBox() == leader && g.membership.ReplicaOnBox(other) != 0 {
			shards = append(shards, shard)
		}
	}
	slices.Sort(shards)
	h := fnv.New64a()
	for _, s := range shards {
		var b [16]byte
		binary.BigEndian.PutUint64(b[:], uint64(s))
		binary.BigEndian.PutUint64(b[8:], l.groups[s].term)
		h.Write(b[:])
	}
	return h.Sum64()
}

// wakeShared wakes the shards that this box shares with another; when it fell
// silent, only those that one of the two leads: a leader must notice that its
// quorum is gone.
func (l *raftLoop) wakeShared(box ident.BoxID, wentOffline bool) {
	for _, g := range l.groups {
		if g.leaderBox() == box || g.membership.ReplicaOnBox(box) != 0 && (!wentOffline || g.isLeader()) {
			g.wake()
		}
	}
}

func (l *raftLoop) wakeLedBy(box ident.BoxID) {
	for _, g := range l.groups {
		if g.leaderBox() == box {
			g.wake()
			shard := g.shard
			l.enqueueMessage(box, func(f *frame) { f.Wake = append(f.Wake, wakeRequest{shard}) }, 16)
		}
	}
}
