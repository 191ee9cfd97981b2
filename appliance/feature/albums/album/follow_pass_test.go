package album

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// currentReplica is the replica of a box that has applied every write.
type currentReplica struct{ Replica }

func (currentReplica) Partitioned() bool               { return false }
func (currentReplica) HasApplied(catalog.WriteID) bool { return true }

// randomOriginals is a user's space that changes at random, and an album with copies of some of its files.
type randomOriginals struct {
	spacetest.RandomChanges
	follower  *ownerFollower
	album     *space.FS
	copyCount int
}

const originalsSpaceID, followedAlbumID ident.ShardID = 2, 3

func newRandomOriginals(t *testing.T, seed uint64) *randomOriginals {
	r := &randomOriginals{RandomChanges: spacetest.RandomChanges{
		T:       t,
		Store:   spacetest.New(t),
		Rand:    rand.New(rand.NewPCG(seed, 0)),
		Folders: []string{"/Camera", "/Camera", "/Camera/Trip", "/"},
		Names:   []string{"1.jpg", "2.jpg", "3.jpg", "4.jpg", "5.jpg"},
		Props: []spacetest.Prop{
			{Name: photometa.VisibilityProp, Value: "hidden"},
			{Name: photometa.VisibilityProp, Value: "archived"},
			{Name: photometa.CaptionProp, Value: "Lake"},
			{Name: photometa.CaptionProp, Value: "Sea"},
		},
	}}
	r.Content = func() string { return fmt.Sprint(r.Rand.Int()) }
	albumConfig := space.Config{Store: spacetest.New(t), Account: "ada"}
	r.album = space.New(albumConfig)
	r.follower = &ownerFollower{
		Follower: Follower{
			Albums:  New(nil, func(circlestate.Space, ident.AccountID) space.Config { return albumConfig }),
			Replica: func(ident.ShardID) Replica { return currentReplica{} },
			Now:     r.Store.Now,
		},
		owner:    "ada",
		ownSpace: circlestate.Space{ID: originalsSpaceID},
		own:      space.New(space.Config{Store: r.Store, Account: "ada"}),
	}
	return r
}

// copyNewestFile adds the user's newest file to the album, if there is one.
func (r *randomOriginals) copyNewestFile() {
	ctx := r.T.Context()
	for file, err := range r.follower.own.Find(ctx, "/", catalog.FileQuery{}) {
		testkit.Must(r.T, err)
		r.copyCount++
		path := fmt.Sprint("/", r.copyCount, ".jpg")
		testkit.Value(r.album.Put(ctx, path, strings.NewReader(path), space.PutOptions{}))
		props := map[string][]byte{space.OriginalProp: newOriginal(originalsSpaceID, file).encode()}
		testkit.Value(r.album.SetProps(ctx, path, props, space.WriteOptions{}))
		return
	}
}

// follow makes one pass, and reports whether it has changed the album.
func (r *randomOriginals) follow(index *albumIndex) bool {
	ctx := r.T.Context()
	before := testkit.Value(r.album.Stat(ctx, "/"))
	p := &followPass{ownerFollower: r.follower, folders: map[string]*originalsFolder{}}
	testkit.Must(r.T, p.followAlbum(ctx, circlestate.Space{ID: followedAlbumID, OwnerID: "ada"}, index))
	return testkit.Value(r.album.Stat(ctx, "/")).DirDigest != before.DirDigest
}

// A pass with an empty index compares every copy, so it must find nothing that the other passes skipped.
func TestFollowPass_EqualsFullComparisonAfterRandomChanges(t *testing.T) {
	updates := 0
	for seed := range uint64(4) {
		r := newRandomOriginals(t, seed)
		index := &albumIndex{}
		for step := range 200 {
			r.Next()
			if step%15 == 5 {
				r.copyNewestFile()
			}
			for r.follow(index) { // a change of the album causes another pass
				updates++
			}
			if r.follow(&albumIndex{}) {
				t.Fatalf("seed %d, step %d: the passes have missed a change of an original", seed, step)
			}
		}
	}
	if updates < 50 {
		t.Errorf("only %d passes have updated a copy", updates)
	}
}
