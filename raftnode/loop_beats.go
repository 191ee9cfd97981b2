package raftnode

import (
	"encoding/binary"
	"hash/fnv"
	"maps"
	"slices"
	"time"

	"redhen/provision/ident"
)

// beats is who is there: one beat per pair of boxes and second, whatever the
// number of shards. It belongs to the loop.
type beats struct {
	*base
	loop   *loop
	deputy *deputy
	pulses map[ident.BoxID]*pulse
}

// pulse is what was heard of one box.
type pulse struct {
	signs
	briefing
	last    time.Time // of the last beat; zero before the first, and when silence was noticed
	heard   time.Time // of the last beat, whatever came after
	since   time.Time // of the first beat without a break
	boot    uint64
	sent    int64 // its Sent, to be echoed
	arrived time.Time
	rtt     time.Duration
}

// alive reports whether the box was heard lately.
func (b *beats) alive(box ident.BoxID) bool {
	if box == b.cfg.Box {
		return true
	}
	p := b.pulses[box]
	return p != nil && !p.last.IsZero() && b.now().Sub(p.last) < beatMissing
}

// contact returns since when the box has been heard without a break, zero when it is not.
func (b *beats) contact(box ident.BoxID) time.Time {
	if !b.alive(box) {
		return time.Time{}
	}
	return b.pulses[box].since
}

// send beats to every box of the circle, and notices who fell silent.
func (b *beats) send() {
	for _, box := range b.peers.Others() {
		p := b.peer(box)
		beat := &beat{Boot: b.boot, Digest: b.loop.digest(b.cfg.Box, box), Sent: b.now().UnixNano()}
		if p.sent != 0 {
			beat.Echo, beat.Lay = p.sent, b.now().Sub(p.arrived).Nanoseconds()
			p.sent = 0
		}
		if b.alive(box) {
			beat.Tally = b.tallies.Tell(box)
		}
		b.post(box, p, beat)
	}
	b.deputy.rest()
	b.noticeSilence()
}

// post sends a beat in as few bytes as the box can read.
func (b *beats) post(to ident.BoxID, p *pulse, beat *beat) {
	if brief := p.shorten(*beat); brief != nil {
		b.cfg.Net.Send(to, brief)
		return
	}
	b.loop.post(to, func(f *frame) { f.Beat = beat }, 64+beat.Tally.Size())
	if p.greets() {
		b.loop.sendFrame(to) // first: what a box reads is forgotten with its boot number
		b.sendSign(to)
	}
}

func (b *beats) hearBrief(from ident.BoxID, brief []byte) {
	b.hearSign(from)
	if beat, ok := b.peer(from).lengthen(brief); ok {
		b.hear(from, beat)
	}
}

// noticeSilence wakes what is shared with boxes that fell silent, also those that
// are in the circle no more and are sent nothing.
func (b *beats) noticeSilence() {
	for _, box := range slices.Sorted(maps.Keys(b.pulses)) {
		if p := b.pulses[box]; !p.last.IsZero() && !b.alive(box) {
			p.last = time.Time{}
			b.log.Info("box fell silent", "box", box.Short())
			b.peers.FellSilent(box)
			b.loop.wakeShared(box, true)
		}
	}
	b.loop.seekLeaders()
}

// seekLeaders has the others wake the shards that are awake here and know no
// leader: it may sleep, and a replica without a vote never asks for one.
func (l *loop) seekLeaders() {
	for shard, g := range l.groups {
		if g.asleep || g.lead != 0 || g.rep.failure() != nil || g.rep.withoutLeader() < beatMissing {
			continue
		}
		for _, box := range g.mem.Boxes {
			if box != l.cfg.Box && l.beats.alive(box) {
				l.post(box, func(f *frame) { f.Wake = append(f.Wake, wakeCall{shard}) }, 16)
			}
		}
	}
}

func (b *beats) peer(box ident.BoxID) *pulse {
	p := b.pulses[box]
	if p == nil {
		p = &pulse{}
		b.pulses[box] = p
	}
	return p
}

// hear takes a beat. A box that is new, back or restarted, and one whose word on
// what it leads differs from ours, wakes what we share with it.
func (b *beats) hear(from ident.BoxID, beat beat) {
	p, now := b.peer(from), b.now()
	fresh := p.last.IsZero() || p.boot != beat.Boot
	if fresh {
		p.since = now
		b.interruptions.count.Add(1)
		b.log.Info("box is there", "box", from.Short())
	}
	p.briefing.hear(beat, fresh)
	p.last, p.heard, p.boot, p.sent, p.arrived = now, now, beat.Boot, beat.Sent, now
	if beat.Echo != 0 {
		if rtt := time.Duration(now.UnixNano() - beat.Echo - beat.Lay); rtt >= 0 && rtt < time.Minute {
			p.rtt = rtt
		}
	}
	switch {
	case fresh:
		b.loop.forgetComplete(from)
		b.loop.resendTo(from)
		b.loop.wakeShared(from, false)
	case beat.Digest != b.loop.digest(from, b.cfg.Box):
		b.loop.wakeLedBy(from)
	}
	if b.tallies.Hear(from, beat.Boot, beat.Echo != 0, beat.Tally) {
		b.loop.heedCounts(from)
	}
	b.peers.Hear(from, time.Unix(0, beat.Sent), p.rtt)
}

// digest sums up the sleeping shards that leader leads and other shares, with
// their terms; a replica that stopped does not sleep, so that the others find
// another leader. Both boxes compute it from what they know; a difference wakes.
func (l *loop) digest(leader, other ident.BoxID) uint64 {
	var shards []ident.ShardID
	for shard, g := range l.groups {
		if g.asleep && g.rep.failure() == nil && g.leaderBox() == leader && g.mem.ReplicaOf(other) != 0 {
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
func (l *loop) wakeShared(box ident.BoxID, silent bool) {
	for _, g := range l.groups {
		if g.leaderBox() == box || g.mem.ReplicaOf(box) != 0 && (!silent || g.leads()) {
			g.touch()
		}
	}
}

func (l *loop) wakeLedBy(box ident.BoxID) {
	for _, g := range l.groups {
		if g.leaderBox() == box {
			g.touch()
			shard := g.shard
			l.post(box, func(f *frame) { f.Wake = append(f.Wake, wakeCall{shard}) }, 16)
		}
	}
}
