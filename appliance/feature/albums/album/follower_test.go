package album

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/circlestate/circlestatetest"
	"redhen/raftnode/fsm/placement"
)

// leaderReplica is the replica of a box that leads a space.
type leaderReplica struct{ currentReplica }

func (leaderReplica) IsLeader() bool { return true }

// remoteStore is a space without a local replica, of whose changes the box is not told.
type remoteStore struct{ space.Store }

func (remoteStore) Changed() <-chan struct{} { return nil }

// The owner changes nothing after the restore, so only the poll can find the copy.
func TestFollower_PollsAnAlbumWithoutALocalReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		node := circlestatetest.New(identtest.Key(1))
		ada := circlestate.Account{ID: "0000000000000001", LoginName: "ada", KeeperKey: identtest.Key(101).Public(), PersonalSpace: originalsSpaceID}
		node.Add(t, circlestatetest.Member{Key: node.Key, BoxName: "mill", HouseName: "Mill Lane", Keeper: ada})
		settings := circlestate.BoxSettings{SupportedLevel: FollowMinFormatLevel}
		node.MustApply(t, circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{Settings: settings}})
		node.MustApply(t, circlestate.Command{CreateSpace: &circlestate.SpaceSpec{
			Space:    circlestate.Space{ID: followedAlbumID, Name: circlestate.AlbumSpaceName(followedAlbumID), Title: "Trip", OwnerID: ada.ID},
			Replicas: []placement.Replica{{ID: 1, Box: node.Key.BoxID(), Role: placement.Voter}},
		}})
		albumConfig := space.Config{Store: remoteStore{spacetest.New(t)}, Account: ada.ID}
		albumFS, own := space.New(albumConfig), space.New(space.Config{Store: spacetest.New(t), Account: ada.ID})

		photo := testkit.Value(own.Put(ctx, "/a.jpg", strings.NewReader("a"), space.PutOptions{})).Info
		folder := testkit.Value(albumFS.Mkdir(ctx, "/Day 1", space.WriteOptions{})).Info
		testkit.Value(albumFS.Put(ctx, "/Day 1/a.jpg", strings.NewReader("a"), space.PutOptions{}))
		link := map[string][]byte{space.OriginalProp: newOriginal(originalsSpaceID, photo).encode()}
		testkit.Value(albumFS.SetProps(ctx, "/Day 1/a.jpg", link, space.WriteOptions{}))
		testkit.Value(albumFS.Remove(ctx, folder.Path, space.WriteOptions{}))
		hidden := map[string][]byte{photometa.VisibilityProp: photometa.Hidden.Value()}
		testkit.Value(own.SetProps(ctx, photo.Path, hidden, space.WriteOptions{}))

		follower := &ownerFollower{
			Follower: Follower{
				Albums:        New(node, func(circlestate.Space, ident.AccountID) space.Config { return albumConfig }),
				Replica:       func(ident.ShardID) Replica { return leaderReplica{} },
				CircleChanged: node.CircleChanged,
				Now:           time.Now,
				Logger:        slog.New(slog.DiscardHandler),
			},
			owner:    ada.ID,
			ownSpace: circlestate.Space{ID: originalsSpaceID},
			own:      own,
		}
		go follower.run(ctx)
		time.Sleep(2*otherAlbumsInterval + 2*recheckDelay) // the poll must repeat

		testkit.Value(albumFS.RestoreFromTrash(ctx, folder.NodeID, space.WriteOptions{}))
		isHidden := func() bool { return testkit.Value(albumFS.Stat(ctx, "/Day 1/a.jpg")).IsWithheld() }
		if time.Sleep(2 * recheckDelay); isHidden() {
			t.Fatal("something other than the poll has woken the follower")
		}
		if time.Sleep(otherAlbumsInterval - 2*recheckDelay); !isHidden() {
			t.Error("the copy of the hidden photo is visible")
		}
	})
}
