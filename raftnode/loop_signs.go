package raftnode

import (
	"sync/atomic"
	"time"

	"redhen/provision/ident"
)

// Every frame is a sign that its box lives. One that gives none for a little longer than a beat takes is overdue: long before it
// counts as away, nobody waits for it any more, and what it leads gets another leader (group_haste.go). Time is counted in ticks
// here, so that a box which stood still itself does not blame the others.

// signs is how a box has been heard of late.
type signs struct {
	unheard time.Duration // since its last frame
	late    time.Duration // by so much it was, not long ago; it fades
	overdue bool
}

// slack is by how much the next sign of a box may be late.
func (p *pulse) slack() time.Duration {
	return min(signSlack+2*p.rtt+p.late, beatMissing-beatEvery)
}

// hearSign is told of every frame.
func (b *beats) hearSign(from ident.BoxID) {
	p := b.peer(from)
	if p.unheard < beatMissing { // else it was away
		p.late = max(p.late, min(p.unheard-beatEvery-b.cfg.Tick, lateAtMost))
	}
	if p.unheard = 0; p.overdue {
		p.overdue = false
		b.interruptions.count.Add(1)
		b.peers.SetOverdue(from, false)
	}
}

// tick finds who is overdue.
func (b *beats) tick() {
	b.interruptions.tick()
	for box, p := range b.pulses {
		p.unheard += b.cfg.Tick
		p.late -= p.late / lateFades
		if !p.overdue && p.unheard > beatEvery+p.slack() {
			p.overdue = true
			b.interruptions.count.Add(1)
			b.log.Debug("box is overdue", "box", box.Short(), "for", p.unheard)
			b.peers.SetOverdue(box, true)
		}
	}
	for box, p := range b.pulses {
		if p.overdue {
			b.loop.replace(box, p.slack())
		}
	}
}

// inTime reports whether a box is heard and not overdue, or is this one.
func (b *beats) inTime(box ident.BoxID) bool {
	return box == b.cfg.Box || b.alive(box) && !b.pulses[box].overdue
}

// sendSign sends a frame that says nothing. Every release takes one; those that read briefs send them, too.
// It may be called from any goroutine.
func (b *base) sendSign(to ident.BoxID) { b.cfg.Net.Send(to, encodeFrame(&frame{})) }

// deputy gives signs while the loop is late with its beats, as when it waits for the card; but not for a loop that hangs.
type deputy struct {
	*base
	timer *time.Timer
	left  atomic.Int32 // signs
}

func newDeputy(b *base) *deputy {
	d := &deputy{base: b}
	d.timer = time.AfterFunc(time.Hour, d.sign)
	d.stop()
	return d
}

// rest is told of every beat.
func (d *deputy) rest() {
	d.left.Store(int32(beatMissing / signSlack))
	d.timer.Reset(beatEvery + signSlack/4)
}

func (d *deputy) sign() {
	if d.left.Add(-1) < 0 {
		return
	}
	for _, box := range d.peers.Others() {
		d.sendSign(box)
	}
	d.timer.Reset(signSlack)
}

func (d *deputy) stop() {
	d.left.Store(0)
	d.timer.Stop()
}

// logWait is for how long the loop has waited for the raft log.
type logWait struct {
	writes int       // that it has not answered
	since  time.Time // it answered one, or got the first of them
}

func (w *logWait) begin(now time.Time) {
	if w.writes++; w.writes == 1 {
		w.since = now
	}
}

func (w *logWait) end(now time.Time) { w.writes, w.since = w.writes-1, now }

// hangs reports whether it is more than a stall of the card.
func (w *logWait) hangs(now time.Time) bool { return w.writes > 0 && now.Sub(w.since) > hangsAfter }
