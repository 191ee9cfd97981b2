package ops

import (
	"context"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/text/translit"
)

// Removals removes boxes that are lost, stolen or retired.
type Removals struct {
	Circle  *circle.Circle
	Status  StatusSource
	Retirer Retirer
}

// Retirer takes this box out of its circle. [circle.Circle] implements it.
type Retirer interface {
	RetireThisBox(ctx context.Context, report func(circle.RetireProgress)) error
	CancelRetire(ctx context.Context) error
}

// Operations returns the operations of this family.
func (s Removals) Operations() []Operation {
	return []Operation{
		bind(api.PreviewLostBox, s.previewLost),
		bind(api.DeclareLost, s.declareLost),
		bindStream(api.Retire, s.retire),
		bindAction(api.CancelRetire, s.cancelRetire),
	}
}

// previewLost reports what is known about a box and what may be lost with it.
func (s Removals) previewLost(ctx context.Context, by api.Caller, in api.LostBoxRequest) (api.LostBoxPreview, error) {
	stolen := in.IsStolen
	lost, err := s.Circle.PreviewDeclareLost(in.Box, stolen)
	if err != nil {
		return api.LostBoxPreview{}, err
	}
	report, err := s.Status.FreshReport(ctx)
	if err != nil {
		return api.LostBoxPreview{}, err
	}
	w := by.Translator
	b, ok := report.PreviewRemoval(w, lost.Box.ID)
	switch {
	case !ok && !stolen:
		return api.LostBoxPreview{}, circle.ErrBoxNotFound
	case !ok:
		b = status.FormerBoxPreview(w, lost.Box.Name, lost.HouseName)
	}
	if stolen {
		b = b.ForTheft(w)
	}
	return api.LostBoxPreview{
		BoxName: b.BoxName, HouseName: b.HouseName, KeeperName: b.KeeperName, Online: b.Reachable, LastSeen: b.LastSeen, DataSafeElsewhere: b.SpacesSafeElsewhere, DataAtRisk: b.SpacesAtRisk,
		SignaturesNeeded: lost.SignaturesNeeded, KnownFactsMessage: b.StatusText, LossMessage: b.DataLossText, HouseNameToType: lost.HouseName,
	}, nil
}

// declareLost declares a box lost or stolen, provided that the user has typed the name of its
// house.
func (s Removals) declareLost(ctx context.Context, by api.Caller, in api.DeclareLostRequest) (api.DeclareLostResult, error) {
	lost, err := s.Circle.PreviewDeclareLost(in.BoxNameOrID, in.IsStolen)
	if err != nil {
		return api.DeclareLostResult{}, err
	}
	if lost.Box.ID == s.Circle.BoxID() && !by.IsAtMachine() { // no page offers this
		return api.DeclareLostResult{}, ErrAtMachine
	}
	if !translit.NamesMatch(in.TypedHouseName, lost.HouseName) {
		return api.DeclareLostResult{}, circle.ErrWrongHouseNameConfirmation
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
		return api.DeclareLostResult{}, err
	}
	removed, _ := s.Circle.Roster().Box(lost.Box.ID)
	ignored := signaturesNeeded == 0 && in.ReplacementBox != "" && removed.ReplacedBy == ""
	return api.DeclareLostResult{SignaturesNeeded: signaturesNeeded, ReplacementIgnored: ignored}, nil
}

func (s Removals) cancelRetire(ctx context.Context, _ api.Caller, _ api.None) error {
	return s.Retirer.CancelRetire(ctx)
}

func (s Removals) retire(_ context.Context, _ api.Caller, in api.RetireRequest) (api.Job[api.RetireProgress], error) {
	if members := s.Circle.Roster(); members != nil {
		if box, _ := members.Box(s.Circle.BoxID()); box.Name != "" && in.TypedBoxName != box.Name {
			return nil, i18n.InField("box-name", i18n.Refusal("confirm", "retire.name", "box", box.Name))
		}
	}
	return func(ctx context.Context, send func(api.RetireProgress)) (api.RetireProgress, error) {
		err := s.Retirer.RetireThisBox(ctx, func(p circle.RetireProgress) {
			send(api.RetireProgress{UnreplicatedChangeCount: p.PendingChangeCount, RemainingSpaceCount: p.RemainingSpaceCount, NeededForQuorum: p.IsStillVoter})
		})
		return api.RetireProgress{Done: err == nil}, err
	}, nil
}
