package raftnode_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
	"redhen/raftnode/raftnodetest"
)

// refusing is three houses that have a photo of a's keeper.
type refusing struct {
	*testing.T
	ctx   context.Context
	c     *raftnodetest.Circle
	space ident.ShardID
}

func inRefusing(t *testing.T, level uint64, fn func(refusing)) {
	inCircleOf(t, raftnodetest.Config{NoticeHour: noticeHour}, []string{"a", "b", "c"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitAllVote(t, ctx, c.All(), ident.CircleShard)
		allDone(t, c.Rise(ctx, level))
		r := refusing{t, ctx, c, newSpace(t, ctx, c, 3)}
		mustPut(t, ctx, c.Box("a"), r.space, "photo", pattern(100_000))
		fn(r)
	})
}

func (r refusing) say(refuse bool, boxes ...string) {
	for _, name := range boxes {
		allDone(r.T, r.c.Box(name).Set(r.ctx, func(s *circlestate.BoxSettings) {
			if s.Refuses = nil; refuse {
				s.Refuses = []ident.AccountID{r.c.Box("a").Account}
			}
		}))
	}
}

func (r refusing) read(boxes ...string) {
	for _, name := range boxes {
		read := circlestate.ReadRefusal{Box: r.c.Box(name).Key.BoxID(), Account: r.c.Box("a").Account}
		mustCommand(r.T, r.ctx, r.c.Box("a"), circlestate.Command{ReadRefusal: &read})
	}
}

func (r refusing) heldBy(boxes ...string) {
	r.Helper()
	wait(r.T, r.ctx, "the holders", func() (bool, error) { return r.c.Holders(r.ctx, r.space, boxes...) })
}

func (r refusing) after(days time.Duration, boxes ...string) {
	r.Helper()
	time.Sleep(days * 24 * noticeHour)
	if ok, err := r.c.Holders(r.ctx, r.space, boxes...); !ok {
		r.Fatalf("after %d days, want copies at %v: %v", days, boxes, err)
	}
}

func (r refusing) saysLost(b *raftnodetest.Box) {
	r.Helper()
	until(r.T, r.ctx, "lost at "+b.Name, func() bool {
		_, err := b.Node.Space(r.space).List(r.ctx, "", "", 10)
		return errors.Is(err, raftnode.ErrLost)
	})
	if _, _, err := b.Node.Space(r.space).Write(r.ctx, b.Account, mkdir("late"), 0); !errors.Is(err, raftnode.ErrLost) {
		r.Errorf("a write at %s: %v", b.Name, err)
	}
}

func TestARefusalOfLevelOneHasNoticeFromTheSwitchOn(t *testing.T) {
	inRefusing(t, 1, func(r refusing) {
		r.say(true, "c")
		r.heldBy("a", "b")
		r.say(true, "a", "b")
		r.after(100, "a", "b")
		allDone(r.T, r.c.Rise(r.ctx, 2))
		r.after(89, "a", "b")
		r.saysLost(r.c.Box("a"))
	})
}

func TestNoCopyGoesForOneThatIsStillFetching(t *testing.T) {
	inRefusing(t, 2, func(r refusing) {
		r.say(true, "c")
		r.heldBy("a", "b")
		mustPut(r.T, r.ctx, r.c.Box("a"), r.space, "film", pattern(3_000_000))
		r.c.Mesh.Partition([]ident.BoxID{r.c.Box("c").Key.BoxID()})
		r.say(true, "b")
		d, err := r.c.Add(r.ctx, "d", "d house")
		allDone(r.T, err)
		until(r.T, r.ctx, "d knows the circle", func() bool { return d.Node.Level() == 2 })
		d.Disk.SetCapacity(d.Disk.Used() + 1_500_000)
		time.Sleep(20 * time.Second)
		allDone(r.T, d.Node.Directory(func(v circlestate.View) error {
			if p, _ := v.Placement(r.space); p.NumberAt(r.c.Box("b").Key.BoxID()) == 0 {
				r.Error("b's copy is to go")
			}
			return nil
		}))
		d.Disk.SetCapacity(0)
		r.c.Mesh.Heal()
		r.heldBy("a", "d")
	})
}

// The only willing house is given up, wrongly. Whether or not the person has begun anew, it brings everything back.
func TestALostSpaceComesBackWithItsBox(t *testing.T) {
	for name, anew := range map[string]bool{"still lost": false, "begun anew": true} {
		t.Run(name, func(t *testing.T) {
			inRefusing(t, 2, func(r refusing) {
				a, b, c := r.c.Box("a"), r.c.Box("b"), r.c.Box("c")
				r.say(true, "a", "b")
				r.read("a", "b")
				r.heldBy("c")
				mustGet(r.T, r.ctx, a, r.space, "photo", pattern(100_000))
				seen, err := a.Node.Space(r.space).Shown(r.ctx)
				allDone(r.T, err)
				c.Stop()
				r.say(false, "a") // too late: its replica stays empty
				if err := a.Node.BeginAnew(r.ctx, r.space); !errors.Is(err, raftnode.ErrNotLostSpace) {
					r.Errorf("begin anew while c is only away: %v", err)
				}
				time.Sleep(5 * time.Second)
				allDone(r.T, r.c.Gone(r.ctx, "c", ""))
				r.saysLost(a)
				r.saysLost(b)
				if anew {
					r.beginAnew(a, seen)
				}
				allDone(r.T, c.Start())
				allDone(r.T, r.c.Home(r.ctx, "c"))
				r.heldBy("a", "c")
				mustGet(r.T, r.ctx, a, r.space, "photo", pattern(100_000))
				if anew {
					mustGet(r.T, r.ctx, c, r.space, "new", pattern(70_000))
				}
			})
		})
	}
}

func (r refusing) beginAnew(at *raftnodetest.Box, seen raftnode.Mark) {
	until(r.T, r.ctx, "it begins anew", func() bool { return at.Node.BeginAnew(r.ctx, r.space) == nil })
	s := at.Node.Space(r.space)
	mustPut(r.T, r.ctx, at, r.space, "new", pattern(70_000))
	list, err := s.List(r.ctx, "", "", 10)
	if err != nil || len(list) != 1 {
		r.Errorf("begun anew: %v, %v", list, err)
	}
	if err := s.Has(r.ctx, seen); !errors.Is(err, raftnode.ErrMarkLost) {
		r.Errorf("a laptop that saw the photo hears %v", err)
	}
}

// Two keepers refuse, the third house burns on the last day: the notice that said "one house is left" takes no last copy.
func TestAFireBeginsTheNoticeAgain(t *testing.T) {
	inRefusing(t, 2, func(r refusing) {
		r.say(true, "a", "b")
		r.read("a", "b")
		r.after(25, "a", "b", "c")
		allDone(r.T, r.c.Box("c").Burn())
		time.Sleep(15 * 24 * noticeHour)
		allDone(r.T, r.c.Gone(r.ctx, "c", ""))
		time.Sleep(80 * 24 * noticeHour)
		mustGet(r.T, r.ctx, r.c.Box("a"), r.space, "photo", pattern(100_000))
	})
}

// A house that returns right after a takeover is placed under a new replica ID, while its old
// replica goes on voting. That replica is a complete copy, so a refused one elsewhere may go.
func TestRefusal_CountsVoterThatStandsInForPlacedReplica(t *testing.T) {
	withFiles(t, "a b", 2, func(f files) {
		a, b := f.c.Box("a"), f.c.Box("b")
		f.put("a", "photo", "bytes")
		var p circlestate.Placement
		f.check(a.Node.Directory(func(v circlestate.View) error {
			p, _ = v.Placement(f.space)
			return nil
		}))
		p.Replicas[slices.IndexFunc(p.Replicas, func(r placement.Replica) bool { return r.Box == b.Key.BoxID() })].ID = p.Next
		renumber := circlestate.SetPlacement{Shard: f.space, If: p.Version, Replicas: p.Replicas, Next: p.Next + 1}
		if out, err := a.Node.Command(f.ctx, circlestate.Command{SetPlacement: &renumber}); err != nil || out.Code != circlestate.Done {
			f.Fatalf("renumber: %v, %v", out.Code, err)
		}
		refuse(f.T, f.ctx, a, a.Account)
		wantCopies(f.T, f.ctx, a, f.space, 1)
		wait(f.T, f.ctx, "only b holds the space", func() (bool, error) { return f.c.Holders(f.ctx, f.space, "b") })
		mustGet(f.T, f.ctx, b, f.space, "photo", []byte("bytes"))
	})
}
