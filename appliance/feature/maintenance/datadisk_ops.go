package maintenance

import (
	"context"
	"errors"
	"log/slog"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/i18n"
	"redhen/images/disk/datadisk"
	"redhen/images/disk/flash"
)

// DataDisks moves the box's data to another disk.
type DataDisks struct {
	Manager DataDiskManager // nil if the box does not run from an SD card
	Logger  *slog.Logger
}

// Operations returns the operations of this family.
func (s DataDisks) Operations() []ops.Operation {
	return []ops.Operation{
		ops.Bind(ListDataDisks, s.list),
		ops.Bind(GetDataDiskStatus, s.status),
		ops.Bind(ChooseDataDisk, s.choose),
	}
}

// DataDiskManager moves the data of a box to another disk. FormatAndAssign erases the chosen disk,
// provided that the user has confirmed by typing its name, and begins the move.
type DataDiskManager interface {
	CandidateDisks() []datadisk.CandidateDisk
	FormatAndAssign(ctx context.Context, device, typed string) (datadisk.CandidateDisk, error)
	Status() datadisk.Status
}

func (s DataDisks) list(context.Context, api.Caller, api.None) ([]DataDisk, error) {
	list := []DataDisk{}
	if s.Manager == nil {
		return list, nil
	}
	for _, t := range s.Manager.CandidateDisks() {
		list = append(list, toAPIDataDisk(t))
	}
	return list, nil
}

func (s DataDisks) status(context.Context, api.Caller, api.None) (DataDiskStatus, error) {
	if s.Manager == nil {
		return DataDiskStatus{}, nil
	}
	st := s.Manager.Status()
	return DataDiskStatus{Activity: string(st.Activity), DiskName: st.DiskName, Percent: st.Percent, SecondsLeft: int64(st.Remaining.Seconds()), Error: st.Detail}, nil
}

func (s DataDisks) choose(ctx context.Context, _ api.Caller, in ChooseDataDiskRequest) (DataDisk, error) {
	if s.Manager == nil {
		return DataDisk{}, i18n.Refusal(CodeDataDisk, "disk.no-card")
	}
	t, err := s.Manager.FormatAndAssign(ctx, in.Device, in.TypedName)
	if r, ok := errors.AsType[*flash.RefusedError](err); ok && r.Code != "" {
		return DataDisk{}, &i18n.Error{StableCode: CodeDataDisk, Key: "disk.wrong." + r.Code, Args: r.Details, Cause: err}
	}
	if err != nil {
		s.Logger.Warn("data disk request failed", "device", in.Device, "err", err)
		return DataDisk{}, i18n.Refusal(CodeDataDisk, "disk.failed")
	}
	return toAPIDataDisk(t), nil
}

func toAPIDataDisk(t datadisk.CandidateDisk) DataDisk {
	return DataDisk{Device: t.DevicePath, Name: t.Name, Description: t.Description, MayHoldBoxData: t.HasDataPartition, MayHoldFiles: t.IsInitialized}
}
