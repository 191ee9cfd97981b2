package api

import (
	"context"
	"errors"
	"net/http"

	"redhen/images/disk/datadisk"
	"redhen/images/disk/flash"
)

// DataDiskManager moves the data of a box from its SD card to a more durable disk. FormatAndAssign
// erases the chosen disk, provided that the user has confirmed by typing its name. The box then
// restarts and moves its data there.
type DataDiskManager interface {
	CandidateDisks() []datadisk.CandidateDisk
	FormatAndAssign(ctx context.Context, device, typed string) (datadisk.CandidateDisk, error)
}

// DataDisk describes a disk that could hold the data of a box.
type DataDisk struct {
	Device         string `json:"device"`
	Name           string `json:"name"` // the user types it to confirm erasing the disk
	Description    string `json:"words"`
	MayHoldBoxData bool   `json:"box,omitempty"` // may hold a box's files, which erasing destroys
}

// ChooseDiskRequest is a request to move the data of a box to a disk.
type ChooseDiskRequest struct {
	Device    string `json:"device"`
	TypedName string `json:"typed"` // name of the disk, as typed by the user
}

// CodeDataDisk is the error code for problems with the data disk.
const CodeDataDisk = "disk"

func (s *server) handleListDataDisks(*http.Request) (any, error) {
	list := []DataDisk{}
	if s.DataDisks == nil {
		return list, nil
	}
	for _, t := range s.DataDisks.CandidateDisks() {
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
		s.Logger.Warn("data disk request failed", "device", o.Device, "err", err)
		return nil, &Error{CodeDataDisk, "The disk could not be made ready. What was on it may be lost; what this box keeps is on its card as before. Try another disk."}
	}
	return dataDiskFromTarget(t), nil
}

func dataDiskFromTarget(t datadisk.CandidateDisk) DataDisk {
	return DataDisk{t.Device, t.Name, t.Description, t.HasDataPartition}
}

// DataDisks lists the disks that could hold the box's data.
func (c *Client) DataDisks(ctx context.Context) ([]DataDisk, error) {
	return fetchJSON[[]DataDisk](ctx, c, "GET", "/v1/disks", nil)
}

// ChooseDisk makes the box erase a disk, restart, and move its data to that disk. Erasing takes
// several minutes.
func (c *Client) ChooseDisk(ctx context.Context, o ChooseDiskRequest) (DataDisk, error) {
	return fetchJSON[DataDisk](ctx, c, "POST", "/v1/disks", o)
}
