package peer

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/sleep"
	"redhen/raftnode/network/transport"
)

// ProbeService is the RPC service that [Prober.ServeProbe] handles.
const ProbeService = "redhen/probe/1"

const (
	probeCount       = 4                      // probes that must go unanswered
	minProbeInterval = 100 * time.Millisecond // also the lateness that does not lengthen the interval
	// latenessDecayHeartbeats is the number of heartbeats in which a box's lateness decays to a
	// third. It is large because bursts of loss may be minutes apart.
	latenessDecayHeartbeats = 900
)

// ProbeRequest names a box that seems silent. That box merely replies, and any other box probes it
// too, because an election needs a majority that has given up on the leader.
type ProbeRequest struct {
	Suspect ident.BoxID `cbor:"1,keyasint"`
}

// Prober detects a silent box sooner than heartbeats do, but only while a request waits for that
// box. Probes are answered outside the Raft loop, so a slow disk does not delay them. The more a
// line has delayed messages recently, the longer the Prober waits, so that the heartbeats decide on
// a lossy or congested line. It is safe for concurrent use.
type Prober struct {
	Tracker  *Tracker
	RPC      RPC
	Spawn    func(task func(context.Context)) // runs task in a goroutine
	OnSilent func(ident.BoxID)                // called when a box has answered no probe

	mu    sync.Mutex // guards lines and its values
	lines map[ident.BoxID]*lineState
}

// lineState describes the messages that have arrived from one box.
type lineState struct {
	heardAt     time.Time // when the last frame or reply to a probe arrived
	probedAt    time.Time // when the first probe since heardAt was sent, or zero
	heartbeatAt time.Time
	onlineSince time.Time
	rtt         time.Duration
	lateness    time.Duration // the longest recent delay of a heartbeat or of a reply to a probe
}

// line returns a copy of a box's state, after applying update to it unless that is nil.
func (p *Prober) line(box ident.BoxID, update func(*lineState)) lineState {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lines == nil {
		p.lines = map[ident.BoxID]*lineState{}
	}
	if p.lines[box] == nil {
		p.lines[box] = &lineState{}
	}
	if update != nil {
		update(p.lines[box])
	}
	return *p.lines[box]
}

func (l lineState) probeInterval() time.Duration {
	return max(l.rtt, minProbeInterval) + max(0, l.lateness-minProbeInterval)
}

// RecordMessage records that a message from a box has arrived.
func (p *Prober) RecordMessage(box ident.BoxID) {
	p.line(box, func(l *lineState) {
		if !l.probedAt.IsZero() && time.Since(l.heardAt) < OfflineTimeout {
			l.lateness = max(l.lateness, time.Since(l.probedAt)-l.rtt)
		}
		l.heardAt, l.probedAt = time.Now(), time.Time{}
	})
}

// RecordHeartbeat records a heartbeat from a box, with the round-trip time. Delays do not count just
// after the box was offline, when old heartbeats are still being delivered.
func (p *Prober) RecordHeartbeat(box ident.BoxID, rtt time.Duration) {
	p.line(box, func(l *lineState) {
		gap := time.Since(l.heartbeatAt)
		if gap >= OfflineTimeout {
			l.onlineSince = time.Now()
		} else if time.Since(l.onlineSince) >= OfflineTimeout {
			l.lateness = max(l.lateness-l.lateness/latenessDecayHeartbeats, gap-HeartbeatInterval, rtt-l.rtt)
		}
		l.heartbeatAt, l.rtt = time.Now(), rtt
	})
}

// IsSilent reports whether nothing has arrived from a box since it was probed.
func (p *Prober) IsSilent(box ident.BoxID) bool { return !p.line(box, nil).probedAt.IsZero() }

// Watch probes a leader whenever it has sent nothing for longer than a reply should take, until ctx
// ends. It asks the boxes that followers returns to do the same. That list may include the leader.
// Without another follower there can be no election, and nothing is sent.
func (p *Prober) Watch(ctx context.Context, leader ident.BoxID, followers func() []ident.BoxID) {
	for began := time.Now(); ctx.Err() == nil; {
		l := p.line(leader, nil)
		if wait := l.probeInterval()*3/2 - min(time.Since(began), time.Since(l.heardAt)); wait > 0 {
			sleep.For(ctx, wait)
			continue
		}
		if others := slices.DeleteFunc(followers(), func(b ident.BoxID) bool { return b == leader }); len(others) > 0 {
			p.startProbing(leader, others)
		}
		began = time.Now()
	}
}

// ServeProbe handles a request to [ProbeService].
func (p *Prober) ServeProbe(_ context.Context, _ ident.BoxID, q ProbeRequest) (struct{}, error) {
	if q.Suspect != p.Tracker.self && p.Tracker.IsOnline(q.Suspect) {
		p.startProbing(q.Suspect, nil)
	}
	return struct{}{}, nil
}

// startProbing probes a box in the background and asks others to do so, unless the box has been
// probed since its last message.
func (p *Prober) startProbing(box ident.BoxID, others []ident.BoxID) {
	var isFirst bool
	started := p.line(box, func(l *lineState) {
		if isFirst = l.probedAt.IsZero(); isFirst {
			l.probedAt = time.Now()
		}
	})
	if !isFirst {
		return
	}
	p.Spawn(func(ctx context.Context) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		for _, other := range others {
			p.Spawn(func(context.Context) { p.send(ctx, other, box) })
		}
		for range probeCount { // one sleep per probe, so that a pause of this box counts only once
			p.Spawn(func(context.Context) { p.send(ctx, box, box) })
			if sleep.For(ctx, started.probeInterval()) != nil || p.line(box, nil).probedAt != started.probedAt {
				return
			}
		}
		p.OnSilent(box)
	})
}

// send sends one probe. A refusal also shows that the box is alive, and is how a release without
// ProbeService replies.
func (p *Prober) send(ctx context.Context, to, suspect ident.BoxID) {
	err := p.RPC.Call(ctx, to, ProbeService, ProbeRequest{suspect}, &struct{}{})
	if ctx.Err() == nil && !errors.Is(err, transport.ErrUnreachable) {
		p.RecordMessage(to)
	}
}
