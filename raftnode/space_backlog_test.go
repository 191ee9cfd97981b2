package raftnode_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"runtime"
	"slices"
	"syscall"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/network/transport/transporttest"
	"redhen/raftnode/raftnodetest"
	"redhen/raftnode/replica/outbox"
)

// fromPhone returns the context of an upload that need not wait for a slow uplink.
func fromPhone(ctx context.Context) context.Context {
	return outbox.WithEarlyAck(ctx, func(string) bool { return true })
}

const photoSize = 300_000

func photoBytes(seed uint64, size int) []byte {
	return binary.BigEndian.AppendUint64(make([]byte, size-8), seed)
}

func (f freeSpaceFixture) limitUplink(bytesPerSecond int64) {
	f.circle.Network.SetDefaultLink(transporttest.LinkConfig{Latency: 25 * time.Millisecond})
	f.circle.Network.SetUploadRate(f.ownerBox.BoxKey.BoxID(), bytesPerSecond)
}

// uploadPhotos uploads the photos "0" to n-1 one at a time. It returns the number of houses in
// which each was acknowledged.
func (f freeSpaceFixture) uploadPhotos(dir string, n int) (copies string) {
	f.Helper()
	for i := range n {
		_, houses, err := f.ownerBox.PutFile(fromPhone(f.ctx), f.space, fmt.Sprint(dir, i), photoBytes(uint64(len(dir)*1000+i), photoSize))
		f.must(err)
		copies += fmt.Sprint(houses)
	}
	return copies
}

func (f freeSpaceFixture) waitForBacklog() {
	f.Helper()
	waitUntilOK(f.T, f.ctx, "the backlog is sent", func() (bool, error) { return f.circle.AllWritesResolved(f.ctx, f.space) })
}

func TestEarlyAck_OnlyWhenTheUplinkIsTheLimit(t *testing.T) {
	withFreeSpaceFixture(t, "a b", func(w freeSpaceFixture) {
		w.limitUplink(100_000)
		began := time.Now()
		if copies := w.uploadPhotos("", 4); copies != "1111" || time.Since(began) > 2*time.Second {
			w.Errorf("on a slow line, photos are in %s houses after %v", copies, time.Since(began))
		}
		w.waitForBacklog()
		if _, copies, err := w.ownerBox.PutFile(w.ctx, w.space, "plain", photoBytes(99, photoSize)); copies != 2 {
			w.Errorf("another upload is in %d houses: %v", copies, err)
		}
		w.limitUplink(10_000_000)
		if copies := w.uploadPhotos("fast", 3); copies != "222" {
			w.Errorf("on a fast line, photos are in %s houses", copies)
		}
	})
}

func TestEarlyAck_BacklogDelaysNoOtherWrite(t *testing.T) {
	testtier.LongOnly(t)
	withFreeSpaceFixture(t, "a b", func(w freeSpaceFixture) {
		a := w.ownerBox
		calendar, err := a.CreateSpace(w.ctx, "calendar")
		w.must(err)
		waitUntilAllVote(w.T, w.ctx, w.circle.AllBoxes(), calendar)
		w.limitUplink(400_000)
		w.uploadPhotos("", 80)
		check := func(what string, wantCopies int, limit time.Duration, write func() (catalog.Outcome, int, error)) {
			w.Helper()
			began := time.Now()
			if out, copies, err := write(); err != nil || out.Status != catalog.Done || copies != wantCopies || time.Since(began) > limit {
				w.Errorf("%s: %v in %d houses after %v: %v", what, out.Status, copies, time.Since(began), err)
			}
		}
		for round, when := range []string{"", " after a power cut"} {
			// The simulated network has no pacer, so a write queues behind the two photos that are under way.
			for size, limit := range map[int]time.Duration{100: 2 * time.Second, photoSize: 5 * time.Second} {
				for _, space := range []ident.ShardID{w.space, calendar} {
					check(fmt.Sprint(size, " bytes", when), 2, limit, func() (catalog.Outcome, int, error) {
						return a.PutFile(w.ctx, space, fmt.Sprint("event", size, when), photoBytes(uint64(space)+uint64(round), size))
					})
				}
			}
			check("rename a waiting photo"+when, 1, 0, func() (catalog.Outcome, int, error) {
				return a.Move(w.ctx, w.space, fmt.Sprint(79-round), fmt.Sprint("renamed", round))
			})
			e, err := a.Stat(w.ctx, w.space, "77")
			w.must(err)
			check("mark a waiting photo"+when, 1, 0, func() (catalog.Outcome, int, error) {
				return a.Node.Space(w.space).Write(w.ctx, a.KeeperAccountID, catalog.Op{Kind: catalog.SetProps, Name: e.Name, Node: e.Node, DeadProps: map[string][]byte{"p": {byte(round)}}}, 0)
			})
			if round == 0 {
				a.CutPower()
				w.must(a.Start())
				w.limitUplink(400_000)
				time.Sleep(10 * time.Second)
			}
		}
		for _, b := range w.circle.AllBoxes() {
			if b.Node.Space(w.space).EarliestUnreplicated() == math.MaxInt64 {
				w.Errorf("%s knows of no backlog", b.Name)
			}
		}
		w.waitForBacklog()
		a.Crash()
		mustGet(w.T, w.ctx, w.circle.Box("b"), w.space, "renamed0", photoBytes(79, photoSize))
		if e, err := w.circle.Box("b").Stat(w.ctx, w.space, "77"); err != nil || string(e.DeadProps["p"]) != "\x01" {
			w.Errorf("the properties are %v: %v", e.DeadProps, err)
		}
	})
}

// TestEarlyAck_RemovedFolderStaysRemoved checks that the waiting photos do not create it again.
func TestEarlyAck_RemovedFolderStaysRemoved(t *testing.T) {
	testtier.LongOnly(t)
	withFreeSpaceFixture(t, "a b", func(w freeSpaceFixture) {
		w.circle.Box("b").Stop()
		time.Sleep(10 * time.Second)
		_, _, err := w.ownerBox.Mkdir(w.ctx, w.space, "camera")
		w.must(err)
		w.uploadPhotos("camera/", 50)
		_, _, err = w.ownerBox.Remove(w.ctx, w.space, "camera")
		w.must(err)
		w.uploadPhotos("", 1)
		w.cutPowerAndRestart("a")
		w.checkRoot("a", "0")
		w.must(w.circle.Box("b").Start())
		w.waitForBacklog()
		w.checkRoot("b", "0")
	})
}

// BenchmarkPhotoBacklog builds a backlog of small photos in folders of 100 on a slow line, restarts
// the box, and sends the backlog on a fast line while a reader lists a folder. The figures per
// photo should not depend on the size of the backlog.
func BenchmarkPhotoBacklog(b *testing.B) {
	for _, n := range []int{2000, 20_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) { benchmarkPhotoBacklog(b, n) })
	}
}

func benchmarkPhotoBacklog(b *testing.B, n int) {
	ctx, c := b.Context(), raftnodetest.New(b, raftnodetest.Config{UseRealDisk: true})
	defer func() {
		for _, box := range c.AllBoxes() {
			box.Stop()
		}
	}()
	check := func(_ any, err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	for _, name := range []string{"a", "b"} {
		check(c.AddBox(ctx, name, name+" house"))
	}
	check(nil, c.RaiseFormatLevel(ctx, 2))
	a := c.Box("a")
	space, err := a.CreateSpace(ctx, "files")
	check(nil, err)
	for all := false; !all; time.Sleep(50 * time.Millisecond) {
		all, _ = c.HasVotersExactlyOn(ctx, space, "a", "b") // fails until a leader is elected
	}
	for dir := range n / 100 {
		_, _, err := a.Mkdir(ctx, space, fmt.Sprint(dir))
		check(nil, err)
	}
	put := func(i int) {
		_, _, err := a.PutFile(fromPhone(ctx), space, fmt.Sprintf("%d/IMG_%d.jpg", i/100, i), photoBytes(uint64(i), 17_000))
		check(nil, err)
	}
	heapMB := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc+m.StackInuse) / 1e6
	}
	c.Network.SetUploadRate(a.BoxKey.BoxID(), 500_000)
	if _, copies, err := a.PutFile(fromPhone(ctx), space, "video", photoBytes(0, 1e6)); copies != 1 { // starts the backlog
		b.Fatalf("the video is in %d houses: %v", copies, err)
	}
	began := cpuTime(b)
	reportPhase := func(name string) {
		b.ReportMetric((cpuTime(b)-began).Seconds()*1000/float64(n), name+"-cpu-ms/photo")
		began = cpuTime(b)
	}
	before := heapMB()
	for i := range n {
		put(i)
	}
	reportPhase("build")
	b.ReportMetric(heapMB()-before, "MB")
	list := func() time.Duration {
		began := time.Now()
		if list, err := a.Node.Space(space).List(ctx, fmt.Sprint(n/100-1), "", 1000); len(list) != 100 {
			b.Fatalf("%d photos are listed: %v", len(list), err)
		}
		return time.Since(began)
	}
	a.Stop()
	check(nil, a.Start())
	c.Network.SetUploadRate(a.BoxKey.BoxID(), 500_000)
	list()
	reportPhase("restart")
	c.Network.SetUploadRate(a.BoxKey.BoxID(), 0)
	var listings []time.Duration
	for s := a.Node.Space(space); s.BacklogLength() > 0; time.Sleep(50 * time.Millisecond) {
		listings = append(listings, list())
	}
	reportPhase("drain")
	slices.Sort(listings)
	b.ReportMetric(listings[len(listings)/2].Seconds()*1000, "median-listing-ms")
	b.ReportMetric(listings[len(listings)*99/100].Seconds()*1000, "p99-listing-ms")
	b.ReportMetric(0, "ns/op")
}

// cpuTime returns the processor time that all boxes have used.
func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
