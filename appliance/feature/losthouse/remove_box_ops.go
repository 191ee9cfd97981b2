package losthouse

import (
	"context"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/health/status"
	"redhen/provision/text/translit"
)

// Removals removes boxes that are lost or stolen.
type Removals struct {
	Circle *circle.Circle
	Status ops.StatusSource
}

// Operations returns the operations of this family.
func (s Removals) Operations() []ops.Operation {
	return []ops.Operation{
		ops.Bind(PreviewLostBox, s.previewLost),
		ops.Bind(DeclareLost, s.declareLost),
	}
}

// previewLost reports what is known about a box and what may be lost with it.
func (s Removals) previewLost(ctx context.Context, by api.Caller, in LostBoxRequest) (LostBoxPreview, error) {
	stolen := in.IsStolen
	lost, err := s.Circle.PreviewDeclareLost(in.Box, stolen)
	if err != nil {
		return LostBoxPreview{}, err
	}
	report, err := s.Status.FreshReport(ctx)
	if err != nil {
		return LostBoxPreview{}, err
	}
	w := by.Translator
	b, ok := report.PreviewRemoval(w, lost.Box.ID)
	switch {
	case !ok && !stolen:
		return LostBoxPreview{}, circle.ErrBoxNotFound
	case !ok:
		b = status.FormerBoxPreview(w, lost.Box.Name, lost.HouseName)
	}
	if stolen {
		b = b.ForTheft(w)
	}
	return LostBoxPreview{
		BoxName: b.BoxName, HouseName: b.HouseName, KeeperName: b.KeeperName, Online: b.Reachable, LastSeen: b.LastSeen, DataSafeElsewhere: b.SpacesSafeElsewhere, DataAtRisk: b.SpacesAtRisk,
		SignaturesNeeded: lost.SignaturesNeeded, KnownFactsMessage: b.StatusText, LossMessage: b.DataLossText, HouseNameToType: lost.HouseName,
	}, nil
}

// declareLost declares a box lost or stolen, provided that the user has typed the name of its
// house.
func (s Removals) declareLost(ctx context.Context, by api.Caller, in DeclareLostRequest) (DeclareLostResult, error) {
	lost, err := s.Circle.PreviewDeclareLost(in.BoxNameOrID, in.IsStolen)
	if err != nil {
		return DeclareLostResult{}, err
	}
	if lost.Box.ID == s.Circle.BoxID() && !by.IsAtMachine() { // no page offers this
		return DeclareLostResult{}, ops.ErrAtMachine
	}
	if !translit.NamesMatch(in.TypedHouseName, lost.HouseName) {
		return DeclareLostResult{}, circle.ErrWrongHouseNameConfirmation
	}
	signaturesNeeded := 0
	switch {
	case in.IsStolen:
		signaturesNeeded, err = s.Circle.DeclareStolen(ctx, in.BoxNameOrID, in.ReplacementBox, in.KeeperLogin, in.Password)
	case in.ReplacementBox != "":
		signaturesNeeded, err = s.Circle.ReplaceBox(ctx, in.BoxNameOrID, in.ReplacementBox, in.KeeperLogin, in.Password)
	default:
		signaturesNeeded, err = s.Circle.DeclareLost(ctx, in.BoxNameOrID, in.KeeperLogin, in.Password)
	}
	if err != nil {
		return DeclareLostResult{}, err
	}
	removed, _ := s.Circle.Roster().Box(lost.Box.ID)
	ignored := signaturesNeeded == 0 && in.ReplacementBox != "" && removed.ReplacedBy == ""
	return DeclareLostResult{SignaturesNeeded: signaturesNeeded, ReplacementIgnored: ignored}, nil
}
