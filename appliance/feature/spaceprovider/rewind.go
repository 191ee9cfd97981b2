package spaceprovider

import (
	"context"
	"time"

	"redhen/appliance/feature/album"
	"redhen/appliance/feature/organizer"
	"redhen/appliance/files/rewind"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// NewRewindService returns the component that rewinds spaces. A box needs only one.
func (p Provider) NewRewindService() *rewind.Service {
	return rewind.New(rewind.Config{
		ViewCircleState: p.raftNode.ViewCircleState, Now: time.Now,
		OpenStore: func(id ident.ShardID) rewind.Store {
			return raftSpaceStore{Space: p.raftNode.Space(id), raftNode: p.raftNode}
		},
		CalendarFolders: []string{string(organizer.KindCalendar), string(organizer.KindAddressBook)}, ReactionFolders: []string{album.ReactionsFolder},
	})
}

// PlanRewind returns the writes that take a folder back to an earlier time.
func (s raftSpaceStore) PlanRewind(ctx context.Context, q catalog.RewindRequest, withSteps bool) (catalog.RewindPlan, error) {
	plan, err := s.Space.PlanRewind(ctx, q, withSteps)
	return plan, s.translateError(err)
}

// Bursts returns the bursts of changes in a folder.
func (s raftSpaceStore) Bursts(ctx context.Context, q catalog.RewindRequest) ([]catalog.Burst, error) {
	list, err := s.Space.Bursts(ctx, q)
	return list, s.translateError(err)
}
