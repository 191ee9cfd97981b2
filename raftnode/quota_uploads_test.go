package raftnode_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/raftnodetest"
)

// Most uploads cause no new count. All files have one size, so that additions and deletions cancel out.
func TestQuota_CountsCommonContentsOnceAfterRandomChanges(t *testing.T) {
	testtier.LongOnly(t)
	const size = 100
	withKeeperReserve(t, "a", 2, func(w freeSpaceFixture) {
		album, err := w.ownerBox.CreateSpace(w.ctx, "zebra") // its ID follows that of w.space, which is therefore counted first
		w.must(err)
		waitForVoterCount(w.T, w.ctx, w.circle, album, 1)
		rng, owner := rand.New(rand.NewPCG(1, 1)), w.ownerBox.KeeperAccountID
		var names []string
		var own, inAlbum []byte // the seeds of the contents
		purgeOldest := func() {
			_, _, err := w.ownerBox.Remove(w.ctx, w.space, names[0])
			w.must(err)
			s := w.ownerBox.Node.Space(w.space)
			trash, err := s.ListTrash(w.ctx, "", 1)
			w.must(err)
			_, _, err = s.Write(w.ctx, owner, catalog.Op{Kind: catalog.Purge, PurgeRefs: []catalog.TrashRef{trash[0].Ref()}}, 0)
			w.must(err)
			names, own = names[1:], own[1:]
		}
		for step := range 60 {
			name, content := strconv.Itoa(step), byte(rng.IntN(8))
			if step%10 == 0 {
				mustPut(w.T, w.ctx, w.ownerBox, album, name, randomBytes(content, size))
				inAlbum = append(inAlbum, content)
			} else {
				mustPut(w.T, w.ctx, w.ownerBox, w.space, name, randomBytes(content, size))
				names, own = append(names, name), append(own, content)
			}
			if len(own) > 2 && rng.IntN(3) > 0 {
				purgeOldest()
			}
			time.Sleep(5 * time.Second)
			onlyInAlbum := slices.DeleteFunc(slices.Clone(inAlbum), func(c byte) bool { return slices.Contains(own, c) })
			if got, want := w.ownerBox.Node.UserQuotas()[owner].UsedBytes, int64(size*(len(own)+len(onlyInAlbum))); got != want {
				w.Fatalf("step %d: %d bytes are used, want %d", step, got, want)
			}
		}
	})
}

// Both houses upload while they are apart. The merge brings each the originals of some photos in the album.
func TestQuota_CountsCommonContentsOnceAfterRandomMerges(t *testing.T) {
	testtier.LongOnly(t)
	const size, contentCount = 100, 8
	const fixtureBytes = 100_000 + 100_001 + len("before") + len("of a") + len("of b") // see withSplitBrainAfter
	for seed := range uint64(3) {
		var album ident.ShardID
		fillAlbum := func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
			testkit.Must(t, c.RaiseFormatLevel(ctx, 2))
			album = testkit.Value(c.Box("a").CreateSpace(ctx, "zebra"))
			waitForVoterCount(t, ctx, c, album, 2)
			for content := range contentCount {
				mustPut(t, ctx, c.Box("a"), album, strconv.Itoa(content), randomBytes(byte(content), size))
			}
		}
		withSplitBrainAfter(t, fillAlbum, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
			rng := rand.New(rand.NewPCG(seed, 1))
			uploads, hasOriginal := 0, map[byte]bool{}
			upload := func(box string) {
				content := byte(rng.IntN(contentCount))
				mustPut(t, ctx, c.Box(box), space, strconv.Itoa(uploads), randomBytes(content, size))
				uploads++
				hasOriginal[content] = true
				time.Sleep(5 * time.Second)
			}
			check := func(after string) {
				time.Sleep(time.Minute)
				want := int64(fixtureBytes + size*(uploads+contentCount-len(hasOriginal)))
				for _, b := range c.RunningBoxes() {
					if got := b.Node.UserQuotas()[c.Box("a").KeeperAccountID].UsedBytes; got != want {
						t.Fatalf("seed %d, after %s: %s counts %d bytes, want %d", seed, after, b.Name, got, want)
					}
				}
			}
			for _, box := range []string{"a", "b", "a", "b", "a"} {
				upload(box)
			}
			testkit.Must(t, c.MergeBoxAfterTakeover(ctx, "a"))
			waitForVoterCount(t, ctx, c, space, 2)
			check("the merge")
			for _, box := range []string{"a", "b", "a"} {
				upload(box)
				check("an upload")
			}
		})
	}
}
