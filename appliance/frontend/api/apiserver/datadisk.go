package apiserver

import (
	"context"
	"errors"
	"net/http"

	"redhen/appliance/frontend/api"
	"redhen/images/disk/datadisk"
	"redhen/images/disk/flash"
)

// DataDiskManager moves the data of a box to another disk. FormatAndAssign erases the chosen disk,
// provided that the user has confirmed by typing its name, and begins the move.
type DataDiskManager interface {
	CandidateDisks() []datadisk.CandidateDisk
	FormatAndAssign(ctx context.Context, device, typed string) (datadisk.CandidateDisk, error)
	Status() datadisk.Status
}

func (s *server) handleListDataDisks(*http.Request) (any, error) {
	list := []api.DataDisk{}
	if s.DataDisks == nil {
		return list, nil
	}
	for _, t := range s.DataDisks.CandidateDisks() {
		list = append(list, toAPIDataDisk(t))
	}
	return list, nil
}

func (s *server) handleDataDiskStatus(*http.Request) (any, error) {
	if s.DataDisks == nil {
		return api.DataDiskStatus{}, nil
	}
	st := s.DataDisks.Status()
	return api.DataDiskStatus{Activity: string(st.Activity), DiskName: st.DiskName, Percent: st.Percent, SecondsLeft: int64(st.Remaining.Seconds()), Error: st.Detail}, nil
}

func (s *server) handleChooseDataDisk(r *http.Request) (any, error) {
	var o api.ChooseDataDiskRequest
	if err := decodeRequest(r, &o); err != nil {
		return nil, err
	}
	if s.DataDisks == nil {
		return nil, &api.Error{Code: api.CodeDataDisk, Message: "This box does not run from an SD card, so there is nothing to move. Nothing was changed. Run redhen with a state directory on the disk."}
	}
	t, err := s.DataDisks.FormatAndAssign(r.Context(), o.Device, o.TypedName)
	if r, ok := errors.AsType[*flash.RefusedError](err); ok {
		return nil, &api.Error{Code: api.CodeDataDisk, Message: r.Message}
	}
	if err != nil {
		s.Logger.Warn("data disk request failed", "device", o.Device, "err", err)
		return nil, &api.Error{Code: api.CodeDataDisk, Message: "The disk could not be prepared, and its previous contents may be lost. This box's data is still where it was. Try another disk."}
	}
	return toAPIDataDisk(t), nil
}

func toAPIDataDisk(t datadisk.CandidateDisk) api.DataDisk {
	return api.DataDisk{Device: t.DevicePath, Name: t.Name, Description: t.Description, MayHoldBoxData: t.HasDataPartition, MayHoldFiles: t.IsInitialized}
}
