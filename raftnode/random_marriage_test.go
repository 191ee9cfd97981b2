package raftnode_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/raftnodetest"
)

// TestRandomMarriages has a circle of one to three houses join another while people write files and records, plugs
// are pulled, lines break and a box stays away. With every other seed the two are the sides of a parting, and
// either may be the one that comes. Afterwards every house has all that anybody was told yes to.
func TestRandomMarriages(t *testing.T) {
	eachSeed(t, 4, func(t *testing.T, seed uint64) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		m := newMatch(t, ctx, seed)
		defer m.c.Close()
		stop := m.work(seed)
		defer stop()
		m.shake()
		away := m.handOver()
		m.follow(away)
		m.shake()
		stop()
		m.checkAll()
	})
}

// TestATwinGoesOnWithoutTheVotersOfBefore: the one holder that stayed is switched off from before the parting until
// after the marriage. The two boxes that it counts as voters are in the circle again, but their replicas are not.
func TestATwinGoesOnWithoutTheVotersOfBefore(t *testing.T) {
	inCircle(t, []string{"a", "b", "c", "d", "e"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitVoters(t, ctx, c, ident.CircleShard, 5)
		allWell(t, c.Rise(ctx, 2))
		f := partedFile{name: "before"}
		var err error
		f.space, err = c.Box("a").NewSpace(ctx, "files")
		allWell(t, err)
		mustPut(t, ctx, c.Box("a"), f.space, f.name, f.data())
		wait(t, ctx, "complete", func() (bool, error) { return c.Complete(ctx, f.space) })
		m := &match{quarrel: &quarrel{T: t, ctx: ctx, c: c, rng: rand.New(rand.NewPCG(1, 1)), spaces: []ident.ShardID{f.space}, files: []partedFile{f}}}
		for _, b := range c.All() {
			if _, _, err := b.Node.StateHash(f.space); err == nil {
				m.going = append(m.going, b)
			} else {
				m.staying = append(m.staying, b)
			}
		}
		off := m.going[2]
		off.Stop()
		m.going = m.going[:2]
		until(t, ctx, "parted", func() bool {
			if !m.parted() {
				time.Sleep(5 * time.Second)
				_ = m.staying[0].SignParting(ctx, m.going, m.staying) // it may be signed already
			}
			return m.parted()
		})
		until(t, ctx, "a circle of their own", func() bool { return m.going[0].Refound(ctx, m.going[1]) == nil })
		until(t, ctx, "both in it", func() bool { return m.going[1].MoveTo(ctx, m.going[0]) == nil })
		m.going[1].Stop()
		allWell(t, m.going[1].Start())
		time.Sleep(30 * time.Second)
		f.name = "apart"
		mustPut(t, ctx, m.going[0], f.space, f.name, f.data())
		m.files = append(m.files, f)
		m.marryCalmly()
		allWell(t, off.Start())
		m.checkAll()
	})
}

// marryCalmly has those who are going come, and nothing goes wrong.
func (m *match) marryCalmly() {
	until(m.T, m.ctx, "closed", func() bool { closed, _ := m.going[0].Engage(m.ctx, m.staying[0], m.going); return closed })
	until(m.T, m.ctx, "taken", func() bool { return m.going[0].HandOver(m.ctx, m.staying[0]) == nil })
	for _, b := range m.going {
		until(m.T, m.ctx, b.Name+" follows", func() bool { return b.MoveTo(m.ctx, m.staying[0]) == nil })
		b.Stop()
		allWell(m.T, b.Start())
	}
}

// match is one run. Those who are going come into the circle of those who are staying.
type match struct {
	*quarrel
	writes  map[*raftnodetest.Box][]ident.ShardID // where people at a box write
	devices map[string]ident.AccountID            // that were made; guarded by mu
}

func newMatch(t *testing.T, ctx context.Context, seed uint64) *match {
	m := &match{writes: map[*raftnodetest.Box][]ident.ShardID{}, devices: map[string]ident.AccountID{}}
	if seed%2 == 0 {
		m.fromParting(t, ctx, seed/2)
		return m
	}
	m.quarrel = &quarrel{T: t, ctx: ctx, rng: rand.New(rand.NewPCG(seed, 24))}
	m.c = raftnodetest.New(t, raftnodetest.Config{Seed: seed, KeepEntries: 16, CutEntries: 48, Logger: logger()})
	m.staying, m.going = m.found("a", 1+m.rng.IntN(3)), m.found("x", 1+m.rng.IntN(3))
	allWell(t, m.c.Rise(ctx, 2))
	for _, side := range [][]*raftnodetest.Box{m.staying, m.going} {
		m.newSpace(side, "files of "+side[0].Name)
	}
	return m
}

// found begins a circle.
func (m *match) found(first string, houses int) (side []*raftnodetest.Box) {
	var inviter *raftnodetest.Box
	for i := range houses {
		b, err := m.c.Beside(m.ctx, inviter, fmt.Sprint(first, i), fmt.Sprint("house ", first, i))
		allWell(m.T, err)
		side = append(side, b)
		inviter = side[0]
		until(m.T, m.ctx, b.Name+" knows its circle", func() bool { return b.CircleID() != "" })
	}
	waitAllVote(m.T, m.ctx, side, ident.CircleShard)
	return side
}

func (m *match) newSpace(side []*raftnodetest.Box, title string) {
	space, err := side[0].NewSpace(m.ctx, "files-"+side[0].Name)
	allWell(m.T, err)
	f := partedFile{space: space, name: title}
	until(m.T, m.ctx, title, func() bool { _, _, err := side[0].Put(m.ctx, space, f.name, f.data()); return err == nil })
	m.spaces, m.files = append(m.spaces, space), append(m.files, f)
	for _, b := range side {
		m.writes[b] = append(m.writes[b], space)
	}
}

func (m *match) fromParting(t *testing.T, ctx context.Context, seed uint64) {
	m.quarrel = newQuarrel(t, ctx, seed)
	m.part()
	m.refound()
	for _, b := range m.going[1:] {
		m.quarrel.follow(b)
	}
	m.check(m.staying)
	m.check(m.going)
	if m.rng.IntN(2) == 0 {
		m.going, m.staying = m.staying, m.going
	}
	for _, b := range m.c.All() {
		m.writes[b] = slices.Clone(m.spaces)
	}
	m.newSpace(m.going, "made since")
	m.c.Mesh.Heal()
}

// work has somebody at each box put files and make passwords for programs, until stop is called.
func (m *match) work(seed uint64) (stop func()) {
	ctx, end := context.WithCancel(m.ctx)
	var people sync.WaitGroup
	for i, b := range m.c.All() {
		rng := rand.New(rand.NewPCG(seed, uint64(100+i)))
		people.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				time.Sleep(time.Duration(rng.IntN(3_000)) * time.Millisecond)
				m.workOnce(ctx, b, rng, n)
			}
		})
	}
	return func() { end(); people.Wait() }
}

func (m *match) workOnce(ctx context.Context, b *raftnodetest.Box, rng *rand.Rand, n int) {
	life, name := b.Life(), fmt.Sprint("m", b.Name, "-", n)
	f := partedFile{space: m.writes[b][rng.IntN(len(m.writes[b]))], name: name}
	out, _, err := b.Put(ctx, f.space, f.name, f.data())
	put := err == nil && !out.Status.Refused() && life == b.Life()
	ctx, end := context.WithTimeout(ctx, 5*time.Second)
	defer end()
	made := n < circlestate.MaxDevices && b.Decide(ctx, circlestate.Command{AddDevice: &circlestate.AddDevice{Account: b.Account, Device: circlestate.Device{ID: name}}}) == nil && life == b.Life()
	m.mu.Lock()
	defer m.mu.Unlock()
	if put {
		m.files = append(m.files, f)
	}
	if made {
		m.devices[name] = b.Account
	}
}

// jolt is shake, or a line that is down for a while.
func (m *match) jolt() {
	if all := m.c.Up(); m.rng.IntN(3) == 0 {
		m.c.Mesh.Partition([]ident.BoxID{all[m.rng.IntN(len(all))].Key.BoxID()})
		time.Sleep(time.Duration(m.rng.IntN(12_000)) * time.Millisecond)
		m.c.Mesh.Heal()
	} else if m.rng.IntN(2) == 0 {
		m.replug(all[m.rng.IntN(len(all))])
	}
	time.Sleep(time.Duration(m.rng.IntN(2_000)) * time.Millisecond)
}

// try takes a step until it is done, the first time perhaps with a power cut in the middle.
func (m *match) try(what string, at *raftnodetest.Box, step func(context.Context) error) {
	at.MayFail()
	for try := 0; ; try++ {
		ctx, end := context.WithTimeout(m.ctx, 20*time.Second)
		done := make(chan error, 1)
		go func() { done <- step(ctx) }()
		if try == 0 && m.rng.IntN(2) == 0 {
			time.Sleep(time.Duration(m.rng.IntN(4)) * time.Millisecond)
			m.replug(at)
		}
		err := <-done
		if end(); err == nil {
			return
		} else if try > 30 {
			m.Fatalf("%s: %v", what, err)
		}
		time.Sleep(time.Second)
	}
}

// handOver has the records closed and taken. It returns a box that has heard nothing of it, nil where all are needed.
func (m *match) handOver() (away *raftnodetest.Box) {
	asks, inviter := m.going[0], m.staying[m.rng.IntN(len(m.staying))]
	if len(m.going) > 2 {
		away = m.going[2]
		away.CutPower()
	}
	for closed := false; !closed; m.jolt() {
		m.try("engage", asks, func(ctx context.Context) (err error) {
			closed, err = asks.Engage(ctx, inviter, m.going)
			return err
		})
	}
	m.try("hand over", inviter, func(ctx context.Context) error { return asks.HandOver(ctx, inviter) })
	return away
}

// follow has the boxes come one by one, and the one that was away last.
func (m *match) follow(away *raftnodetest.Box) {
	var into ident.CircleID
	until(m.T, m.ctx, "a circle", func() bool { into = m.staying[0].CircleID(); return into != "" })
	order := slices.DeleteFunc(slices.Clone(m.going), func(b *raftnodetest.Box) bool { return b == away })
	m.rng.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	if away != nil {
		order = append(order, away)
	}
	for _, b := range order {
		if b == away {
			time.Sleep(time.Duration(m.rng.IntN(30)) * time.Second)
			allWell(m.T, b.Start())
		}
		m.jolt()
		m.try(b.Name+" follows", b, func(ctx context.Context) error {
			if b.CircleID() == into {
				return nil
			}
			return b.MoveTo(ctx, m.staying[0])
		})
		for range 1 + m.rng.IntN(2) {
			m.replug(b)
		}
		if got := b.CircleID(); got != into {
			m.Fatalf("%s is in circle %s, want %s", b.Name, got, into)
		}
	}
}

// checkAll wants every house to read every file, every space in as many houses as it asks for, and no branch left.
func (m *match) checkAll() {
	all := m.c.All()
	for _, b := range all {
		for i := 0; i < 300 && len(branchesAt(m.T, b)) > 0; i++ { // a box without a replica compares every two minutes
			time.Sleep(time.Second)
		}
		until(m.T, m.ctx, "the branches of "+b.Name+" are home", func() bool { return len(branchesAt(m.T, b)) == 0 })
	}
	for _, space := range append([]ident.ShardID{ident.CircleShard}, m.spaces...) {
		wait(m.T, m.ctx, "settled", func() (bool, error) { return m.c.Settled(m.ctx, space) })
		wait(m.T, m.ctx, "complete", func() (bool, error) { return m.c.Complete(m.ctx, space) })
		wait(m.T, m.ctx, "the same", func() (bool, error) { return m.c.Same(space) })
		want := len(all)
		allWell(m.T, all[0].Look(func(v circlestate.View) {
			if s, ok := v.Space(space); ok {
				want = min(want, s.WantedCopies())
			}
		}))
		until(m.T, m.ctx, fmt.Sprint(want, " copies of ", space), func() bool {
			return want == len(slices.DeleteFunc(slices.Clone(all), func(b *raftnodetest.Box) bool {
				index, _, err := b.Node.StateHash(space)
				return err != nil || index == 0
			}))
		})
	}
	for _, b := range all {
		for _, f := range m.files {
			mustGet(m.T, m.ctx, b, f.space, f.name, f.data())
		}
	}
	allWell(m.T, all[0].Look(func(v circlestate.View) {
		for id, whose := range m.devices {
			if a, _ := v.Account(whose); !slices.ContainsFunc(a.Devices, func(d circlestate.Device) bool { return d.ID == id }) {
				m.Errorf("the password %s was made, and is not there", id)
			}
		}
	}))
	m.Logf("%d houses came to %d, with %d files and %d passwords", len(m.going), len(m.staying), len(m.files), len(m.devices))
}
