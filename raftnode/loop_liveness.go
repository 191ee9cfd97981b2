package raftnode

import (
	"sync/atomic"
	"time"

	"redhen/provision/ident"
)

// Every frame is a sign that its box lives. One that gives none for a little longer than a beat takes is overdue: long before it
// counts as away, nobody waits for it any more, and what it leads gets another leader (group_election.go). Time is counted in ticks
// here, so that a box which stood still itself does not blame the others.

// frameTiming is how a box has been heard of late.
type frameTiming struct {
	sinceLastFrame time.Duration // since its last frame
	recentLateness time.Duration // by so much it was, not long ago; it fades
	overdue        bool
}

// allowedLateness is by how much the next sign of a box may be late.
func (p *peerState) allowedLateness() time.Duration {
	return min(heartbeatGracePeriod+2*p.rtt+p.recentLateness, offlineTimeout-heartbeatInterval)
}

// recordFrame is told of every frame.
func (b *heartbeatTracker) recordFrame(from ident.BoxID) {
	p := b.stateOf(from)
	if p.sinceLastFrame < offlineTimeout { // else it was away
		p.recentLateness = max(p.recentLateness, min(p.sinceLastFrame-heartbeatInterval-b.cfg.TickInterval, maxExtraLateness))
	}
	if p.sinceLastFrame = 0; p.overdue {
		p.overdue = false
		b.interruptions.count.Add(1)
		b.peers.SetOverdue(from, false)
	}
}

// detectOverdueBoxes finds who is overdue.
func (b *heartbeatTracker) detectOverdueBoxes() {
	b.interruptions.tick()
	for box, p := range b.peerStates {
		p.sinceLastFrame += b.cfg.TickInterval
		p.recentLateness -= p.recentLateness / latenessDecayTicks
		if !p.overdue && p.sinceLastFrame > heartbeatInterval+p.allowedLateness() {
			p.overdue = true
			b.interruptions.count.Add(1)
			b.log.Debug("box is overdue", "box", box.Short(), "for", p.sinceLastFrame)
			b.peers.SetOverdue(box, true)
		}
	}
	for box, p := range b.peerStates {
		if p.overdue {
			b.loop.replaceOverdueLeader(box, p.allowedLateness())
		}
	}
}

// isResponsive reports whether a box is heard and not overdue, or is this one.
func (b *heartbeatTracker) isResponsive(box ident.BoxID) bool {
	return box == b.cfg.Box || b.isOnline(box) && !b.peerStates[box].overdue
}

// sendKeepalive sends a frame that says nothing. Every release takes one; those that read briefs send them, too.
// It may be called from any goroutine.
func (b *nodeCore) sendKeepalive(to ident.BoxID) { b.cfg.Net.Send(to, encodeFrame(&frame{})) }

// keepaliveSender gives signs while the loop is late with its beats, as when it waits for the card; but not for a loop that hangs.
type keepaliveSender struct {
	*nodeCore
	timer     *time.Timer
	remaining atomic.Int32 // signs
}

func newKeepaliveSender(b *nodeCore) *keepaliveSender {
	d := &keepaliveSender{nodeCore: b}
	d.timer = time.AfterFunc(time.Hour, d.onTimer)
	d.stop()
	return d
}

// reset is told of every beat.
func (d *keepaliveSender) reset() {
	d.remaining.Store(int32(offlineTimeout / heartbeatGracePeriod))
	d.timer.Reset(heartbeatInterval + heartbeatGracePeriod/4)
}

func (d *keepaliveSender) onTimer() {
	if d.remaining.Add(-1) < 0 {
		return
	}
	for _, box := range d.peers.OtherMembers() {
		d.sendKeepalive(box)
	}
	d.timer.Reset(heartbeatGracePeriod)
}

func (d *keepaliveSender) stop() {
	d.remaining.Store(0)
	d.timer.Stop()
}

// logWatchdog is for how long the loop has waited for the raft log.
type logWatchdog struct {
	pendingWrites int       // that it has not answered
	lastProgress  time.Time // it answered one, or got the first of them
}

func (w *logWatchdog) writeStarted(now time.Time) {
	if w.pendingWrites++; w.pendingWrites == 1 {
		w.lastProgress = now
	}
}

func (w *logWatchdog) writeFinished(now time.Time) {
	w.pendingWrites, w.lastProgress = w.pendingWrites-1, now
}

// isHung reports whether it is more than a stall of the card.
func (w *logWatchdog) isHung(now time.Time) bool {
	return w.pendingWrites > 0 && now.Sub(w.lastProgress) > logHangTimeout
}
