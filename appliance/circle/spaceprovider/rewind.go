package spaceprovider

import (
	"cmp"
	"context"
	"slices"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/rewind"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// NewRewindService returns the component that rewinds spaces. A box needs only one.
func (p Provider) NewRewindService() *rewind.Service {
	return rewind.New(rewind.Config{
		ViewCircleState: p.raftNode.ViewCircleState, Now: time.Now,
		OpenStore: func(id ident.ShardID) rewind.Store {
			return raftSpaceStore{Space: p.raftNode.Space(id), raftNode: p.raftNode}
		},
		FindSharing: p.findSharing, DescribeDevice: describeDevice,
		CalendarFolders: []string{space.CalendarsFolder, space.ContactsFolder}, ReactionFolders: []string{space.ReactionsFolder},
	})
}

// findSharing implements [rewind.Config.FindSharing].
func (p Provider) findSharing(ctx context.Context, sp circlestate.Space) (s catalog.Sharing, err error) {
	err = p.raftNode.ViewCircleState(func(v circlestate.View) error {
		s = audience.SharingForRewind(v, sp)
		return nil
	})
	if albums := p.rules.Load().Albums; err == nil && albums != nil {
		err = albums.AddSharingForRewind(ctx, sp, &s)
	}
	return s, err
}

// describeDevice implements [rewind.Config.DescribeDevice].
func describeDevice(v circlestate.View, user, author ident.AccountID, id catalog.DeviceID) rewind.Device {
	d := rewind.Device{ID: id}
	if id != "" {
		d.Kind = cmp.Or(string(account.KindOfDevice(id)), "disconnected")
	}
	accounts := v.Accounts()
	for _, acc := range accounts {
		i := slices.IndexFunc(acc.AppPasswords, func(p circlestate.AppPassword) bool { return p.ID == string(id) })
		if i < 0 {
			continue
		}
		author, d.Kind = acc.ID, "connected"
		if author == user { // what others call their devices is private
			d.Name = acc.AppPasswords[i].Name
		}
	}
	if author != user {
		d.Owner = account.DisplayNames(accounts)[author]
	}
	return d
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
