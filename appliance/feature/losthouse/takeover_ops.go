package losthouse

import (
	"context"
	"slices"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/health/status"
	"redhen/raftnode"
)

// Takeovers continues a circle without lost houses.
type Takeovers struct {
	Circle        *circle.Circle
	Status        ops.StatusSource
	RejoinManager ops.RejoinManager
}

// Operations returns the operations of this family.
func (s Takeovers) Operations() []ops.Operation {
	return []ops.Operation{
		ops.Bind(PreviewTakeover, s.preview),
		ops.BindAction(TakeOver, s.takeOver),
		ops.BindAction(ChooseSide, s.chooseSide),
	}
}

// preview reports, for each offline house that the user wants to declare permanently
// lost, what is known about it and what data may be lost with it.
func (s Takeovers) preview(ctx context.Context, by api.Caller, in TakeoverPreviewRequest) ([]TakeoverPreview, error) {
	if substitutes, _ := s.Circle.SubstituteTakeoverSigners(); !by.IsBoxKeeper && !substitutes.CanSign(by.Account) {
		return nil, ops.ErrNotBoxKeeper
	}
	report, err := s.Status.FreshReport(ctx)
	if err != nil {
		return nil, err
	}
	offline := report.PreviewOfflineHouses(by.Translator)
	list := []TakeoverPreview{}
	for _, house := range in.Houses {
		i := slices.IndexFunc(offline, func(b status.RemovalPreview) bool { return b.HouseName == house })
		if i < 0 {
			return nil, houseNotOfflineError(report, house)
		}
		b := offline[i]
		list = append(list, TakeoverPreview{
			HouseName:         b.HouseName,
			LastSeen:          b.LastSeen,
			DataSafeElsewhere: b.SpacesSafeElsewhere,
			DataAtRisk:        b.SpacesAtRisk,
			KnownFactsMessage: b.StatusText,
			LossMessage:       b.DataLossText,
		})
	}
	return list, nil
}

// houseNotOfflineError returns the reason why a house cannot be declared lost.
func houseNotOfflineError(r status.Report, house string) error {
	switch {
	case house == r.House:
		return circle.ErrOwnHouse
	case slices.ContainsFunc(r.Houses, func(h status.House) bool { return h.Name == house }):
		return raftnode.ErrBoxStillOnline
	}
	return circle.ErrHouseNotFound
}

func (s Takeovers) takeOver(ctx context.Context, by api.Caller, in TakeoverRequest) error {
	if in.Inherit && !by.IsAtMachine() { // only access to the socket proves that the caller is at the box
		return ops.ErrAtMachine
	}
	if in.Inherit {
		return s.Circle.Inherit(ctx, in.LostHouses, in.KeeperLogin, in.Password)
	}
	return s.Circle.TakeOver(ctx, in.LostHouses, in.KeeperLogin, in.Password)
}

func (s Takeovers) chooseSide(ctx context.Context, _ api.Caller, in ChooseSideRequest) error {
	key, err := s.Circle.KeeperKey(ctx, in.KeeperLogin, in.Password)
	if err != nil {
		return err
	}
	return s.RejoinManager.ChooseSide(in.HouseName, key)
}
