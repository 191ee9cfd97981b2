package maintenance

import (
	"context"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/i18n"
)

// Retirement makes this box leave its circle.
type Retirement struct {
	Circle  *circle.Circle
	Retirer Retirer
}

// Operations returns the operations of this family.
func (s Retirement) Operations() []ops.Operation {
	return []ops.Operation{
		ops.BindStream(Retire, s.retire),
		ops.BindAction(CancelRetire, s.cancelRetire),
	}
}

// Retirer takes this box out of its circle. [circle.Circle] implements it.
type Retirer interface {
	RetireThisBox(ctx context.Context, report func(circle.RetireProgress)) error
	CancelRetire(ctx context.Context) error
}

func (s Retirement) cancelRetire(ctx context.Context, _ api.Caller, _ api.None) error {
	return s.Retirer.CancelRetire(ctx)
}

func (s Retirement) retire(_ context.Context, _ api.Caller, in RetireRequest) (api.Job[RetireProgress], error) {
	if members := s.Circle.Roster(); members != nil {
		if box, _ := members.Box(s.Circle.BoxID()); box.Name != "" && in.TypedBoxName != box.Name {
			return nil, i18n.InField("box-name", i18n.Refusal("confirm", "retire.name", "box", box.Name))
		}
	}
	return func(ctx context.Context, send func(RetireProgress)) (RetireProgress, error) {
		err := s.Retirer.RetireThisBox(ctx, func(p circle.RetireProgress) {
			send(RetireProgress{UnreplicatedChangeCount: p.PendingChangeCount, RemainingSpaceCount: p.RemainingSpaceCount, NeededForQuorum: p.IsStillVoter})
		})
		return RetireProgress{Done: err == nil}, err
	}, nil
}
