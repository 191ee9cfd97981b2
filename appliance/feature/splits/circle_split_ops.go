package splits

import (
	"context"
	"slices"

	"redhen/appliance/circle"
	"redhen/appliance/feature/splits/circlesplit"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/i18n"
)

// Splits splits a circle in two.
type Splits struct {
	Circle  *circle.Circle
	Manager *circlesplit.Manager
}

// Operations returns the operations of this family.
func (s Splits) Operations() []ops.Operation {
	return []ops.Operation{
		ops.Bind(PreviewSplit, s.preview),
		ops.Bind(SignSplit, s.sign),
		ops.BindAction(CopyBeforeSplit, s.copyData),
		ops.BindAction(WithdrawSplit, s.withdraw),
		ops.Bind(RecreateCircle, s.recreate),
	}
}

// load returns the split that a request describes.
func (s Splits) load(ctx context.Context, in SplitRequest) (circlesplit.Preview, error) {
	keeper, err := s.Circle.Account(in.KeeperLogin)
	if err != nil {
		return circlesplit.Preview{}, err
	}
	return s.Manager.Preview(ctx, in.LeavingBoxes, keeper.ID)
}

func (s Splits) preview(ctx context.Context, by api.Caller, in SplitRequest) (SplitPreview, error) {
	w := by.Translator
	o, err := s.load(ctx, in)
	if err != nil {
		return SplitPreview{}, err
	}
	return SplitPreview{
		LeavingBoxesText:       o.LeavingBoxes.Translate(w),
		StayingBoxesText:       o.StayingBoxes.Translate(w),
		OneSidedDataMessages:   o.DescribeOneSidedData(w),
		HasOneSidedFiles:       o.HasOneSidedData(),
		RequiredSignersMessage: o.DescribeSigners(w),
	}, o.CheckCanSign(w)
}

func (s Splits) sign(ctx context.Context, _ api.Caller, in SplitRequest) (circlesplit.SignResult, error) {
	o, err := s.load(ctx, in)
	if err != nil {
		return circlesplit.SignResult{}, err
	}
	if o.HasOneSidedData() && !in.AllowOneSidedFiles {
		return circlesplit.SignResult{}, i18n.Refusal("lopsided", "split.anyway.need")
	}
	return s.Manager.Sign(ctx, in.LeavingBoxes, in.KeeperLogin, in.Password)
}

func (s Splits) recreate(ctx context.Context, _ api.Caller, in RecreateCircleRequest) (RecreateCircleResult, error) {
	with := slices.Clone(in.KeptBoxes)
	if out := s.Manager.Exclusion(); out != nil && !in.ExcludeOtherBoxes {
		for _, b := range out.CoDepartedBoxes {
			with = append(with, b.ID)
		}
	}
	existing, err := s.Manager.ContinueAsNewCircle(ctx, in.Name, with, in.KeeperLogin, in.Password)
	switch {
	case err != nil:
		return RecreateCircleResult{}, err
	case existing != nil:
		return RecreateCircleResult{CircleName: existing.Name, JoinsExistingCircle: true}, nil
	}
	return RecreateCircleResult{CircleName: s.Circle.Roster().Name()}, nil
}

func (s Splits) copyData(ctx context.Context, _ api.Caller, in SplitRequest) error {
	keeper, err := s.Circle.Account(in.KeeperLogin)
	if err != nil {
		return err
	}
	return s.Manager.CopyOneSidedData(ctx, in.LeavingBoxes, keeper.ID, in.Owners)
}

func (s Splits) withdraw(ctx context.Context, _ api.Caller, in SplitRequest) error {
	keeper, err := s.Circle.Account(in.KeeperLogin)
	if err != nil {
		return err
	}
	return s.Manager.Withdraw(ctx, in.LeavingBoxes, keeper.ID)
}
