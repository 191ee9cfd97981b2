package raftnode

import (
	"context"
	"sync/atomic"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/network/peer"
	"redhen/raftnode/network/transport"
)

// Every frame shows that its sender is alive. A box that sends none for a little longer than the
// heartbeat interval is overdue, and so is a leader that answers no probe while a request waits for
// it. That happens long before it counts as offline. No box waits for an overdue box, and the shards
// that it leads get another leader (group_election.go). Time is counted in ticks here, so that a box
// that was itself paused does not consider all the others overdue when it resumes.

// frameTiming records how punctually a box's frames have arrived recently.
type frameTiming struct {
	sinceLastFrame time.Duration // time since the last frame
	recentLateness time.Duration // how late the box has been recently; decays over time
	isOverdue      bool
}

// allowedLateness returns how late the next frame of a box may be.
func (p *peerHeartbeatState) allowedLateness() time.Duration {
	return min(heartbeatGracePeriod+2*p.rtt+p.recentLateness, offlineTimeout-boxHeartbeatInterval)
}

// recordFrame is called for every frame that arrives.
func (t *heartbeatTracker) recordFrame(from ident.BoxID) {
	p := t.stateOf(from)
	if p.sinceLastFrame < offlineTimeout { // otherwise the box was offline, not late
		p.recentLateness = max(p.recentLateness, min(p.sinceLastFrame-boxHeartbeatInterval-t.cfg.TickInterval, maxExtraHeartbeatLateness))
	}
	if p.sinceLastFrame = 0; p.isOverdue {
		p.isOverdue = false
		t.interruptionCounter.count.Add(1)
		t.peers.SetOverdue(from, false)
	}
}

// detectOverdueBoxes runs at every tick. It marks the boxes whose next frame is later than allowed
// as overdue, and starts elections in the shards that they lead.
func (t *heartbeatTracker) detectOverdueBoxes() {
	t.interruptionCounter.tick()
	t.peers.Tick()
	for box, p := range t.peerStates {
		p.sinceLastFrame += t.cfg.TickInterval
		p.recentLateness -= p.recentLateness / heartbeatLatenessDecayTicks
		if p.sinceLastFrame > boxHeartbeatInterval+p.allowedLateness() {
			t.markOverdue(box)
		}
	}
	for box, p := range t.peerStates {
		if p.isOverdue {
			t.loop.replaceOverdueLeader(box, p.allowedLateness())
		}
	}
}

func (t *heartbeatTracker) markOverdue(box ident.BoxID) {
	if p := t.stateOf(box); !p.isOverdue {
		p.isOverdue = true
		t.interruptionCounter.count.Add(1)
		t.log.Debug("box is overdue", "box", box.Short(), "for", p.sinceLastFrame)
		t.peers.SetOverdue(box, true)
	}
}

// probeLeader probes the leader of a shard whenever it is quiet, until ctx ends. Any goroutine may
// call it when it starts to wait for that leader.
func (l *raftLoop) probeLeader(ctx context.Context, shard ident.ShardID, leader ident.BoxID) {
	if leader != "" && leader != l.core.cfg.Box {
		l.core.spawn(func(context.Context) {
			l.prober.Watch(ctx, leader, func() []ident.BoxID { return l.core.circleReader.otherReplicaHolders(shard) })
		})
	}
}

// handleSilentBox treats a box that has answered no probe as overdue. Any goroutine may call it.
func (l *raftLoop) handleSilentBox(box ident.BoxID) {
	l.core.loopQueue.put(func() {
		if l.prober.IsSilent(box) {
			l.heartbeatTracker.markOverdue(box)
			l.replaceOverdueLeader(box, l.heartbeatTracker.stateOf(box).allowedLateness())
		}
	})
}

// isResponsive reports whether a box is online and not overdue, or is this box.
func (t *heartbeatTracker) isResponsive(box ident.BoxID) bool {
	return box == t.cfg.Box || t.isOnline(box) && !t.peerStates[box].isOverdue
}

// keepaliveSender sends keepalives (empty frames) while the Raft loop is late with its heartbeats,
// for example while it waits for the disk, so that other boxes do not consider this box overdue. It
// stops after a while, so that they still notice a loop that hangs.
type keepaliveSender struct {
	net   transport.Network
	peers *peer.Tracker

	timer               *time.Timer
	remainingKeepalives atomic.Int32 // keepalives that may still be sent
}

func newKeepaliveSender(net transport.Network, peers *peer.Tracker) *keepaliveSender {
	d := &keepaliveSender{net: net, peers: peers}
	d.timer = time.AfterFunc(time.Hour, d.onTimer)
	d.stop()
	return d
}

// send sends a keepalive, an empty frame that shows that this box is alive. Every software release
// accepts keepalives, but only releases that can decode the compact heartbeat encoding (short
// heartbeats) send them. A keepalive therefore also tells the peer that it may use that encoding.
// The method may be called from any goroutine.
func (s *keepaliveSender) send(to ident.BoxID) { s.net.Send(to, encodeFrame(&frame{})) }

// reset restarts the timer. It is called at every heartbeat.
func (s *keepaliveSender) reset() {
	s.remainingKeepalives.Store(int32(offlineTimeout / heartbeatGracePeriod))
	s.timer.Reset(boxHeartbeatInterval + heartbeatGracePeriod/4)
}

func (s *keepaliveSender) onTimer() {
	if s.remainingKeepalives.Add(-1) < 0 {
		return
	}
	for _, box := range s.peers.OtherMembers() {
		s.send(box)
	}
	s.timer.Reset(heartbeatGracePeriod)
}

func (s *keepaliveSender) stop() {
	s.remainingKeepalives.Store(0)
	s.timer.Stop()
}

// logWatchdog tracks how long the Raft loop has been waiting for the Raft log.
type logWatchdog struct {
	pendingWriteCount int       // number of log writes that have not completed
	lastProgress      time.Time // when the last write completed, or the first pending one was submitted
}

func (w *logWatchdog) writeStarted(now time.Time) {
	if w.pendingWriteCount++; w.pendingWriteCount == 1 {
		w.lastProgress = now
	}
}

func (w *logWatchdog) writeFinished(now time.Time) {
	w.pendingWriteCount, w.lastProgress = w.pendingWriteCount-1, now
}

// isHung reports whether a Raft log write is pending and none has completed for raftLogHangTimeout,
// which is longer than an ordinary SD card stall.
func (w *logWatchdog) isHung(now time.Time) bool {
	return w.pendingWriteCount > 0 && now.Sub(w.lastProgress) > raftLogHangTimeout
}
