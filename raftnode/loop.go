package raftnode

import (
	"context"
	"sync/atomic"
	"time"

	"redhen/provision/ident"
)

// loop drives all raft groups of the box, in one goroutine. Its fields and methods belong to that
// goroutine, but for receive and those that take a context: they go by mail.
type loop struct {
	*base

	groups     map[ident.ShardID]*group
	dirty      []*group               // those with something to do
	unbegun    map[ident.ShardID]bool // replicas that could not be made: the disk was full, perhaps
	frames     map[ident.BoxID]*frame // to be sent at the end of this turn
	frameBytes map[ident.BoxID]int
	beats      *beats
	logWait    logWait
	outside    outside
	wishes     wishes
	fatal      error
	quit       bool
	turn       atomic.Uint64 // tells the tries of readIndex apart
}

func newLoop(b *base) *loop {
	l := &loop{
		base: b, groups: map[ident.ShardID]*group{}, unbegun: map[ident.ShardID]bool{},
		frames: map[ident.BoxID]*frame{}, frameBytes: map[ident.BoxID]int{},
	}
	l.beats = &beats{b, l, newDeputy(b), map[ident.BoxID]*pulse{}}
	return l
}

func (l *loop) run(ctx context.Context) error {
	tick := time.NewTicker(l.cfg.Tick)
	defer tick.Stop()
	beat := time.NewTicker(beatEvery)
	defer beat.Stop()
	defer l.beats.deputy.stop()
	flush := time.NewTicker(flushEvery)
	defer flush.Stop()
	done, deadline := ctx.Done(), (<-chan time.Time)(nil)
	for l.fatal == nil && !l.quit {
		select {
		case <-done:
			done, deadline = nil, time.After(handOverFor)
			l.handOver()
		case <-deadline:
			return nil
		case <-tick.C:
			l.tick()
			l.quit = done == nil && !l.leadsAny()
		case <-beat.C:
			l.beats.send()
			l.heedLog()
			l.raiseLevel()
			l.reconcile()
			l.askCounted()
			l.on.beat()
		case <-flush.C:
			l.flushAll()
		case <-l.mail.ready:
			for _, f := range l.mail.take() {
				f()
			}
		}
		l.work()
	}
	return l.fatal
}

func (l *loop) tick() {
	for _, g := range l.groups {
		g.tick()
		g.maySleep()
	}
	l.beats.tick()
}

// work looks at every group with news, then sends what they had to say.
func (l *loop) work() {
	for len(l.dirty) > 0 {
		dirty := l.dirty
		l.dirty = nil
		for _, g := range dirty {
			if g.dirty {
				g.ready()
			}
		}
	}
	for to := range l.frames {
		l.sendFrame(to)
	}
}

// post adds something of about size bytes to the next frame for a box.
func (l *loop) post(to ident.BoxID, add func(*frame), size int) {
	f := l.frames[to]
	if f == nil {
		f = &frame{}
		l.frames[to] = f
	}
	add(f)
	l.frameBytes[to] += size + 16
	if l.frameBytes[to] > maxFrame/2 {
		l.sendFrame(to)
	}
}

func (l *loop) sendFrame(to ident.BoxID) {
	f := l.frames[to]
	delete(l.frames, to)
	delete(l.frameBytes, to)
	if f != nil && !f.empty() {
		l.cfg.Net.Send(to, encodeFrame(f))
	}
}

// receive takes a frame from the network.
func (l *loop) receive(from ident.BoxID, b []byte) {
	if isBrief(b) {
		l.mail.put(func() { l.beats.hearBrief(from, b) })
		return
	}
	f, err := decodeFrame(b)
	if err != nil {
		l.log.Warn("frame refused", "box", from.Short(), "err", err)
		return
	}
	l.mail.put(func() { l.hear(from, f) })
}

func (l *loop) hear(from ident.BoxID, f frame) {
	// mutant: listen to a stolen box
	if l.outside[from].stolen {
		return
	}
	l.beats.hearSign(from)
	if f.empty() {
		l.beats.peer(from).reads = true
	}
	for _, rm := range f.Raft {
		g := l.groups[rm.Shard]
		if g == nil {
			continue
		}
		if m, err := decodeRaft(rm.Message); err == nil {
			g.step(from, m)
		}
	}
	for _, s := range f.Sleep {
		if g := l.groups[s.Shard]; g != nil && g.boxOf(s.Leader) == from {
			g.hearSleep(s)
		}
	}
	for _, w := range f.Wake {
		if g := l.groups[w.Shard]; g != nil {
			g.touch()
		}
	}
	for _, lost := range f.Lost {
		if g := l.groups[lost.Shard]; g != nil && g.boxOf(lost.From) == from {
			g.hearLost(lost)
		}
	}
	for _, q := range f.Ask {
		if g := l.groups[q.Shard]; g != nil && g.id == q.To {
			g.hearVerdict(from, q.Verdict)
			g.answerComplete(from, q.Sum)
		}
	}
	for _, t := range f.Tell {
		if g := l.groups[t.Shard]; g != nil && g.boxOf(t.From) == from {
			g.hearComplete(t)
		}
	}
	l.hearCounts(from, f)
	if f.Beat != nil {
		l.beats.hear(from, *f.Beat)
	}
}

// groupOf returns the group that drives rep, nil when it was given up.
func (l *loop) groupOf(rep *replica) *group {
	if g := l.groups[rep.Shard]; g != nil && g.rep == rep {
		return g
	}
	return nil
}

// stopWith ends Run: the box cannot go on.
func (l *loop) stopWith(err error) {
	if l.fatal == nil {
		l.fatal = err
	}
}

// heedLog has others lead, who can go on, while the log here does not.
func (l *loop) heedLog() {
	if l.cfg.Log.Full() || l.logWait.hangs(l.now()) {
		l.handOver()
	}
}

func (l *loop) flushAll() {
	for _, g := range l.groups {
		g.rep.flush()
		g.followSnapshots()
		g.rep.dropSnapshot(len(g.sending) > 0)
	}
}

func (l *loop) flushAllNow() {
	for _, g := range l.groups {
		g.rep.work.put(g.rep.flushNow)
	}
}

// handOver moves leadership to others.
func (l *loop) handOver() {
	for _, g := range l.groups {
		if to := g.heir(); to != 0 {
			g.touch()
			g.rn.TransferLeader(uint64(to))
		}
	}
}

// leadsAny reports whether somebody else could still take over a shard that this box leads.
func (l *loop) leadsAny() bool {
	for _, g := range l.groups {
		if g.leads() && g.heir() != 0 {
			return true
		}
	}
	return false
}
