package raftnode_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/network/transport/transporttest"
	"redhen/raftnode/raftnodetest"
	"redhen/raftnode/raftnodetest/seeded"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

// bucketFixture is a circle at format level 3 with one protected bucket.
type bucketFixture struct {
	*testing.T
	ctx    context.Context
	circle *raftnodetest.Circle
	boxes  []*raftnodetest.Box
	bucket ident.ShardID
}

func newBucketFixture(t *testing.T, cfg raftnodetest.Config, houses int) bucketFixture {
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	t.Cleanup(cancel)
	cfg.Logger = testLogger()
	f := bucketFixture{T: t, ctx: ctx, circle: raftnodetest.New(t, cfg), bucket: raftnodetest.SpaceID("bucket")}
	for _, name := range []string{"a", "b", "c", "d"}[:houses] {
		b, err := f.circle.AddBox(ctx, name, name+" house")
		f.must(err)
		f.boxes = append(f.boxes, b)
	}
	waitForVoterCount(t, ctx, f.circle, ident.CircleShard, min(houses, 3))
	f.must(f.circle.RaiseFormatLevel(ctx, 3))
	a := f.boxes[0]
	replicas, err := a.Node.InitialReplicas(f.bucket, a.KeeperAccountID, 0)
	f.must(err)
	space := circlestate.Space{ID: f.bucket, Name: "bucket", OwnerID: a.KeeperAccountID, Bucket: &circlestate.Bucket{IsProtected: true}}
	f.must(a.CommitCommand(ctx, circlestate.Command{CreateSpace: &circlestate.SpaceSpec{Space: space, Replicas: replicas}}))
	waitForVoterCount(t, ctx, f.circle, f.bucket, min(houses, 3))
	time.Sleep(2 * time.Second)
	return f
}

func withBucket(t *testing.T, houses int, test func(bucketFixture)) {
	seeded.Run(t, cmp.Or(*seedFlag, 1), func(t *testing.T) {
		test(newBucketFixture(t, raftnodetest.Config{Seed: 1, RetainedLogEntries: 4, CompactionThreshold: 4}, houses))
	})
}

func (f bucketFixture) must(err error) { f.Helper(); testkit.Must(f, err) }

func (f bucketFixture) at(b *raftnodetest.Box) *raftnode.Space { return b.Node.Space(f.bucket) }

func (f bucketFixture) isolate(b *raftnodetest.Box) {
	f.circle.Network.Partition([]ident.BoxID{b.BoxKey.BoxID()})
}

func (f bucketFixture) leader() (leader *raftnodetest.Box) {
	waitUntil(f.T, f.ctx, "the bucket has a leader", func() bool {
		return slices.ContainsFunc(f.boxes, func(b *raftnodetest.Box) bool {
			leads, _ := f.circle.IsLeader(f.ctx, f.bucket, b.Name)
			leader = b
			return leads
		})
	})
	return leader
}

func (f bucketFixture) put(b *raftnodetest.Box, name string, data []byte) error {
	c, err := f.at(b).UploadObject(f.ctx, bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return err
	}
	return f.putContent(b, name, c)
}

func (f bucketFixture) putContent(b *raftnodetest.Box, name string, c manifest.Content) error {
	_, err := f.at(b).WriteObjects(f.ctx, b.KeeperAccountID, raftnode.ObjectWrite{Put: &catalog.Object{Name: name, Content: c}})
	return err
}

func (f bucketFixture) expect(b *raftnodetest.Box, c raftnode.Consistency, name string, want []byte) manifest.Content {
	f.Helper()
	o, err := f.at(b).GetObject(f.ctx, name, c)
	f.must(err)
	r := f.at(b).Open(f.ctx, o.Content)
	defer r.Close()
	if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, want) {
		f.Fatalf("%q at %s: read %d bytes that differ from the %d written, %v", name, b.Name, len(got), len(want), err)
	}
	return o.Content
}

func (f bucketFixture) waitUntilReplicated() {
	f.Helper()
	waitUntil(f.T, f.ctx, "all replicas are equal and complete", func() bool {
		resolved, _ := f.circle.AllWritesResolved(f.ctx, f.bucket)
		complete, _ := f.circle.AllReplicasComplete(f.ctx, f.bucket)
		equal, _ := f.circle.ReplicaStatesEqual(f.bucket)
		return resolved && complete && equal
	})
}

func (f bucketFixture) streamBytesFrom(b *raftnodetest.Box) (n int64) {
	for _, to := range f.boxes {
		n += f.circle.Network.Traffic(b.BoxKey.BoxID(), to.BoxKey.BoxID()).StreamBytes
	}
	return n
}

func TestObjects_NeedFormatLevel3(t *testing.T) {
	withCircle(t, []string{"a"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		f := bucketFixture{T: t, ctx: ctx, bucket: createSpace(t, ctx, c, 1)}
		f.must(c.RaiseFormatLevel(ctx, 2))
		if err := f.putContent(c.Box("a"), "ok", manifest.Content{}); !errors.Is(err, raftnode.ErrOutdatedBox) {
			t.Errorf("put at level 2: %v", err)
		}
	})
}

func TestObjects_SmallPutAndGetTakeOneRoundTrip(t *testing.T) {
	withBucket(t, 3, func(f bucketFixture) {
		f.circle.Network.SetDefaultLink(transporttest.LinkConfig{Latency: 50 * time.Millisecond})
		b, data := f.leader(), patternBytes(1000)
		within := func(limit time.Duration, request func()) {
			f.Helper()
			began := time.Now()
			if request(); time.Since(began) > limit {
				f.Errorf("the request took %v, want at most %v", time.Since(began), limit)
			}
		}
		within(110*time.Millisecond, func() { f.must(f.put(b, "ok", data)) })
		within(110*time.Millisecond, func() { f.expect(b, raftnode.Linearizable, "ok", data) })
		within(0, func() { f.expect(b, raftnode.LocalRead, "ok", data) })
	})
}

// observedReader calls afterRead with the number of bytes read so far.
type observedReader struct {
	data      *bytes.Reader
	afterRead func(total int64)
}

func (r observedReader) Read(b []byte) (int, error) {
	n, err := r.data.Read(b)
	r.afterRead(r.data.Size() - int64(r.data.Len()))
	return n, err
}

func TestUploadObject_LimitsReadAheadAndFillsTheUplink(t *testing.T) {
	withBucket(t, 2, func(f bucketFixture) {
		const size, rate = 25_000_000, 5_000_000
		a, b := f.boxes[0], f.boxes[1]
		f.circle.Network.SetDefaultLink(transporttest.LinkConfig{Latency: 50 * time.Millisecond})
		f.circle.Network.SetUploadRate(a.BoxKey.BoxID(), rate)
		began := time.Now()
		c, err := f.at(a).UploadObject(f.ctx, observedReader{bytes.NewReader(randomBytes(1, size)), func(read int64) {
			if _, stored := b.ChunkStore.Usage(); read-stored > 8<<20+1 {
				f.Errorf("read %d bytes while the other house has %d", read, stored)
			}
		}}, size)
		f.must(errors.Join(err, f.putContent(a, "ok", c)))
		if took := time.Since(began); took > size/rate*1300*time.Millisecond {
			f.Errorf("the put took %v", took)
		}
	})
}

// One of the four boxes has no replica.
func TestObjects_JoinAndCopyAtAnyBoxSendNoContent(t *testing.T) {
	withBucket(t, 4, func(f bucketFixture) {
		data := randomBytes(2, 3<<20+5)
		pieces := slices.Collect(slices.Chunk(data, 1<<20))
		var parts []manifest.Content
		for i, b := range f.boxes {
			f.must(f.put(b, catalog.PartName("id", i+1), pieces[i]))
			parts = append(parts, f.expect(b, raftnode.LocalRead, catalog.PartName("id", i+1), pieces[i]))
		}
		f.waitUntilReplicated()
		for i, b := range f.boxes {
			before := f.streamBytesFrom(b)
			c, err := f.at(b).JoinContents(f.ctx, parts)
			f.must(errors.Join(err, f.putContent(b, "ojoined", c)))
			c, err = f.at(b).CopyContent(f.ctx, f.at(b), c)
			f.must(errors.Join(err, f.putContent(b, "o"+b.Name, c)))
			if sent := f.streamBytesFrom(b) - before; sent > 500_000 {
				f.Errorf("%s sent %d bytes", b.Name, sent)
			}
			f.expect(f.boxes[(i+1)%4], raftnode.Linearizable, "o"+b.Name, data)
		}
	})
}

func TestObjects_OnlyAnIndispensableBoxReadsWithoutMajority(t *testing.T) {
	for _, houses := range []int{2, 3} {
		withBucket(t, houses, func(f bucketFixture) {
			b, data := f.leader(), patternBytes(50_000)
			f.must(f.put(b, "ok", data))
			f.isolate(b)
			undecided := f.put(b, "oundecided", nil)
			began := time.Now()
			refused := f.put(b, "ok", nil)
			_, unreadable := f.at(b).GetObject(f.ctx, "oundecided", raftnode.Linearizable)
			for i, err := range []error{undecided, refused, unreadable} {
				if !errors.Is(err, raftnode.ErrPartitioned) || time.Since(began) > 0 {
					f.Errorf("%d houses, request %d: %v after %v", houses, i, err, time.Since(began))
				}
			}
			_, err := f.at(b).GetObject(f.ctx, "ok", raftnode.Linearizable)
			if want := houses == 2; (err == nil) != want || f.at(b).Indispensable() != want {
				f.Errorf("%d houses: indispensable is %v, read: %v", houses, f.at(b).Indispensable(), err)
			}
			b.CutPower()
			f.must(b.Start())
			f.expect(b, raftnode.LocalRead, "ok", data)
		})
	}
}

func TestObjects_HistorySurvivesFullDisk(t *testing.T) {
	for full := range 2 {
		withBucket(t, 2, func(f bucketFixture) {
			a, backup := f.boxes[0], randomBytes(100, 400_000)
			f.must(f.put(a, "obackup", backup))
			before := time.Now().Add(time.Second)
			time.Sleep(2 * time.Second)
			f.boxes[full].SetFreeSpace(1 << 20)
			var err error
			for i := byte(0); err == nil && i < 9; i++ {
				err = f.put(a, "obackup", randomBytes(i, 400_000))
			}
			if !errors.Is(err, chunk.ErrDiskFull) {
				f.Fatalf("filling disk %d: %v", full, err)
			}
			if changed, err := f.at(a).RestoreObjects(f.ctx, a.KeeperAccountID, before); changed != 1 || err != nil {
				f.Fatalf("restored %d keys, %v", changed, err)
			}
			f.must(f.at(a).PurgeObjectHistory(f.ctx, a.KeeperAccountID))
			if _, err := f.at(a).RestoreObjects(f.ctx, a.KeeperAccountID, before); !errors.Is(err, raftnode.ErrNoHistory) {
				f.Errorf("restore after the purge: %v", err)
			}
			time.Sleep(2 * time.Minute)
			f.must(f.put(a, "onext", randomBytes(101, 400_000)))
			f.isolate(a)
			for _, b := range f.boxes {
				f.expect(b, raftnode.LocalRead, "obackup", backup)
			}
		})
	}
}

func TestObjects_ReachNewHouseBySnapshotAndSurviveTakeover(t *testing.T) {
	withBucket(t, 1, func(f bucketFixture) {
		a, before := f.boxes[0], time.Now().Add(500*time.Millisecond)
		for i := range 20 {
			f.must(f.put(a, fmt.Sprint("o", i%5), randomBytes(byte(i), 20_000)))
			time.Sleep(time.Second)
		}
		b, err := f.circle.AddBox(f.ctx, "b", "b house")
		f.must(err)
		waitUntilAllVote(f.T, f.ctx, f.circle.AllBoxes(), ident.CircleShard)
		waitUntilAllVote(f.T, f.ctx, f.circle.AllBoxes(), f.bucket)
		f.waitUntilReplicated()
		a.Crash()
		time.Sleep(10 * time.Second)
		f.must(b.TakeOver(f.ctx, a.BoxKey.BoxID()))
		waitUntil(f.T, f.ctx, "b writes alone", func() bool { return f.put(b, "onew", nil) == nil })
		f.expect(b, raftnode.Linearizable, "o0", randomBytes(15, 20_000))
		_, err = f.at(b).RestoreObjects(f.ctx, b.KeeperAccountID, before)
		f.must(err)
		f.expect(b, raftnode.Linearizable, "o0", randomBytes(0, 20_000))
	})
}

func TestObjects_MergeBackAfterSplitBrain(t *testing.T) {
	withBucket(t, 2, func(f bucketFixture) {
		a, b := f.boxes[0], f.boxes[1]
		f.isolate(a)
		time.Sleep(10 * time.Second)
		for i, box := range f.boxes {
			f.must(box.TakeOver(f.ctx, f.boxes[1-i].BoxKey.BoxID()))
			waitUntil(f.T, f.ctx, "the box writes alone", func() bool { return f.put(box, "oboth", []byte(box.Name)) == nil })
			f.must(f.put(box, "o"+box.Name, patternBytes(100_000+i)))
		}
		f.circle.Network.Heal()
		f.must(f.circle.MergeBoxAfterTakeover(f.ctx, "a"))
		waitUntil(f.T, f.ctx, "the branch is merged", func() bool { return len(branchFilesAt(f.T, a)) == 0 })
		f.waitUntilReplicated()
		f.expect(b, raftnode.Linearizable, "oa", patternBytes(100_000))
		f.expect(a, raftnode.Linearizable, "ob", patternBytes(100_001))
		f.expect(a, raftnode.Linearizable, "oboth", []byte("b"))
		f.expect(b, raftnode.Linearizable, "sa house/2000-01-01/both", []byte("a"))
	})
}

func TestObjects_SurviveCircleSplitAndMerge(t *testing.T) {
	withBucket(t, 2, func(f bucketFixture) {
		a, b := f.boxes[0], f.boxes[1]
		f.must(f.put(a, "obefore", patternBytes(50_000)))
		m := &mergeScenario{splitScenario: &splitScenario{T: f.T, ctx: f.ctx, circle: f.circle, stayingBoxes: f.boxes[:1], movingBoxes: f.boxes[1:]}}
		f.must(a.SubmitCircleSplit(f.ctx, m.movingBoxes, f.boxes))
		waitUntil(f.T, f.ctx, "the circle is split", m.isSplit)
		waitUntil(f.T, f.ctx, "b has its own circle", func() bool { return b.StartOwnCircle(f.ctx) == nil })
		for i, box := range f.boxes {
			waitUntil(f.T, f.ctx, "the box writes alone", func() bool { return f.put(box, "o"+box.Name, patternBytes(60_000+i)) == nil })
			f.expect(box, raftnode.Linearizable, "obefore", patternBytes(50_000))
		}
		f.must(f.put(b, "obefore", patternBytes(70_000)))
		m.mergeWithoutFaults()
		waitUntil(f.T, f.ctx, "the branch is merged", func() bool { return len(branchFilesAt(f.T, b)) == 0 })
		f.waitUntilReplicated()
		f.expect(a, raftnode.Linearizable, "obefore", patternBytes(70_000))
		f.expect(b, raftnode.Linearizable, "oa", patternBytes(60_000))
		f.expect(a, raftnode.Linearizable, "ob", patternBytes(60_001))
	})
}
