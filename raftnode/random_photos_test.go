package raftnode_test

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/raftnodetest"
)

// TestRandomPhotos has a phone upload photos at box a while its uplink changes speed, its power
// fails and the other houses go offline. The house then burns down. The survivors must have every
// photo that was called backed up, and must name the number of the others.
func TestRandomPhotos(t *testing.T) { forEachSeed(t, 3, runPhotosScenario) }

func runPhotosScenario(t *testing.T, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 1))
	names := []string{"a", "b", "c"}[:2+rng.IntN(2)]
	runWithCircle(t, raftnodetest.Config{Seed: seed}, names, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitUntilAllVote(t, ctx, c.AllBoxes(), ident.CircleShard)
		p := phoneRun{freeSpaceFixture: freeSpaceFixture{t, ctx, c, c.Box("a"), createSpace(t, ctx, c, len(names))}, rng: rng}
		waitUntilAllVote(t, ctx, c.AllBoxes(), p.space)
		p.must(c.RaiseFormatLevel(ctx, 2))
		for range 3 + rng.IntN(3) {
			p.limitUplink([]int64{200_000, 500_000, 10_000_000}[rng.IntN(3)])
			p.upload(rng.IntN(40))
			switch rng.IntN(4) {
			case 0:
				p.cutPowerAndRestart(names[rng.IntN(len(names))])
			case 1:
				c.Network.Partition([]ident.BoxID{p.ownerBox.BoxKey.BoxID()})
				p.upload(rng.IntN(30))
				c.Network.Heal()
			}
			time.Sleep(time.Duration(rng.IntN(20_000)) * time.Millisecond)
			p.askPages()
		}
		p.limitUplink(200_000)
		for range 20 + rng.IntN(60) {
			p.uploadOne(photoSize)
		}
		time.Sleep(10 * time.Second) // for the report of the backlog, which shares the uplink with it
		p.askPages()
		p.burnAndCheck()
	})
}

// phoneRun records what the phone of TestRandomPhotos has uploaded and was told.
type phoneRun struct {
	freeSpaceFixture
	rng        *rand.Rand
	photos     [][]byte
	isBackedUp []bool
}

func (p *phoneRun) upload(n int) {
	for range n {
		p.uploadOne([]int{1000, 20_000, 100_000, photoSize}[p.rng.IntN(4)])
		time.Sleep(time.Duration(p.rng.IntN(50)) * time.Millisecond)
	}
}

func (p *phoneRun) uploadOne(size int) {
	data := photoBytes(uint64(len(p.photos)), size)
	_, copies, err := p.ownerBox.PutFile(fromPhone(p.ctx), p.space, fmt.Sprint(len(p.photos)), data)
	p.must(err)
	p.photos, p.isBackedUp = append(p.photos, data), append(p.isBackedUp, copies > 1)
}

// askPages records whether the status, or the advice on deleting photos, covers all photos. It also
// checks that the box shows them all.
func (p *phoneRun) askPages() {
	if got := len(listedNamesAt(p.T, p.ctx, p.ownerBox, p.space)); got != len(p.photos) {
		p.Errorf("the box shows %d of %d photos", got, len(p.photos))
	}
	if isReportedSafe(p.T, p.ctx, p.ownerBox) || p.ownerBox.Node.Space(p.space).EarliestUnreplicated() == math.MaxInt64 {
		for i := range p.isBackedUp {
			p.isBackedUp[i] = true
		}
	}
}

func (p *phoneRun) burnAndCheck() {
	survivor := p.circle.Box("b")
	p.must(p.ownerBox.Destroy())
	time.Sleep(20 * time.Second)
	if len(p.circle.AllBoxes()) == 2 {
		p.must(p.circle.TakeOver(p.ctx, "b"))
	}
	time.Sleep(20 * time.Second)
	lost, named := 0, 0
	for i, data := range p.photos {
		if _, err := survivor.Stat(p.ctx, p.space, fmt.Sprint(i)); err == nil || p.isBackedUp[i] {
			mustGet(p.T, p.ctx, survivor, p.space, fmt.Sprint(i), data)
		} else {
			lost++
		}
	}
	_, space := reportAt(p.T, p.ctx, survivor)
	for _, b := range space.Backlogs {
		named += b.WriteCount
	}
	// The last report does not know about the photos that arrived after it.
	if p.Logf("%d of %d photos are lost, and %d are named", lost, len(p.photos), named); named < lost || named > lost+16 {
		p.Error("the survivors name the wrong number")
	}
}
