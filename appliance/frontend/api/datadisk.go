package api

import (
	"context"
	"errors"
	"net/http"

	"redhen/images/disk/datadisk"
	"redhen/images/disk/flash"
)

// DataDiskManager has a box keep its data on a disk that lasts longer than its card. Choose
// erases the disk, once its name was typed, and the box restarts and moves there.
type DataDiskManager interface {
	Candidates() []datadisk.Candidate
	FormatAndAssign(ctx context.Context, device, typed string) (datadisk.Candidate, error)
}

// DataDisk is a disk that could keep the data of a box.
type DataDisk struct {
	Device         string `json:"device"`
	Name           string `json:"name"` // is typed to have it erased
	Description    string `json:"words"`
	MayHoldBoxData bool   `json:"box,omitempty"` // it may hold the files of a box, which are lost when it is erased
}

// ChooseDiskRequest has a box move what it keeps to a disk.
type ChooseDiskRequest struct {
	Device    string `json:"device"`
	TypedName string `json:"typed"` // the name of the disk, as typed
}

// CodeDataDisk is the code of errors about the data disk.
const CodeDataDisk = "disk"

func (s *server) handleListDataDisks(*http.Request) (any, error) {
	list := []DataDisk{}
	if s.DataDisks == nil {
		return list, nil
	}
	for _, t := range s.DataDisks.Candidates() {
		list = append(list, dataDiskFromTarget(t))
	}
	return list, nil
}

func (s *server) handleChooseDisk(r *http.Request) (any, error) {
	var o ChooseDiskRequest
	if err := decodeRequest(r, &o); err != nil {
		return nil, err
	}
	if s.DataDisks == nil {
		return nil, &Error{CodeDataDisk, "This box does not run from a card, so there is nothing to move. Nothing was changed. Use redhen with a state directory on the disk."}
	}
	t, err := s.DataDisks.FormatAndAssign(r.Context(), o.Device, o.TypedName)
	if r, ok := errors.AsType[*flash.RefusedError](err); ok {
		return nil, &Error{CodeDataDisk, r.Message}
	}
	if err != nil {
		s.Logger.Warn("data disk", "device", o.Device, "err", err)
		return nil, &Error{CodeDataDisk, "The disk could not be made ready. What was on it may be lost; what this box keeps is on its card as before. Try another disk."}
	}
	return dataDiskFromTarget(t), nil
}

func dataDiskFromTarget(t datadisk.Candidate) DataDisk {
	return DataDisk{t.Device, t.Name, t.Description, t.HasDataPartition}
}

// DataDiskManager lists the disks that could keep the box's data.
func (c *Client) DataDisks(ctx context.Context) ([]DataDisk, error) {
	return fetchJSON[[]DataDisk](ctx, c, "GET", "/v1/disks", nil)
}

// ChooseDisk has the box erase a disk, restart, and move what it keeps there; the first
// takes minutes.
func (c *Client) ChooseDisk(ctx context.Context, o ChooseDiskRequest) (DataDisk, error) {
	return fetchJSON[DataDisk](ctx, c, "POST", "/v1/disks", o)
}
