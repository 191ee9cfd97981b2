package main

import (
	"errors"
	"fmt"
	"io/fs"
	"log"
	"path/filepath"
	"time"

	"redhen/board/disk"
	"redhen/images/disk/datadisk"
	"redhen/images/layout"
	"redhen/images/update/slot"
)

// maxMoveDropouts is the number of boots without a disk after which a move is given up.
const maxMoveDropouts = 3

var errUpdateOnTrial = errors.New("an update is on trial")

// diskMigration is the last part of a move of the box's data to a new disk. It copies the files that
// change while redhen runs.
type diskMigration struct {
	rootFS fs.FS
	move   datadisk.Move
	mounts datadisk.Mounts
	meter  datadisk.Meter
}

// prepareMigration mounts the new disk and sets dataDiskMigration, if redhen has prepared a move. If
// the move cannot be completed now, redhen runs on the old disk and resumes the move or reports it.
func (s *bootState) prepareMigration() {
	move, ok := datadisk.ReadMove(layout.DataPartitionMountDir)
	if !ok || !move.IsReady || len(s.fatalMessages) > 0 {
		return
	}
	if move.Failure != "" {
		s.recordFault(layout.BootFault{Code: layout.FaultDataMigrationFailed, DiskName: move.DiskName, Detail: move.Detail})
	} else if err := s.mountNewDisk(move); err != nil {
		log.Printf("postpone the move to %s: %v", move.DiskName, err)
		if !errors.Is(err, errUpdateOnTrial) { // redhen restarts the box whenever it finds the disk
			if move.Dropouts++; move.Dropouts >= maxMoveDropouts {
				move = move.Failed(filepath.Join(layout.DataPartitionMountDir, layout.DataDiskStateDir), err)
			}
		}
	} else {
		mounts := datadisk.Mounts{Card: layout.DataPartitionMountDir, Source: layout.DataPartitionMountDir, Target: layout.NewDiskMountDir}
		if s.dataDiskID != "" {
			mounts.Source = layout.DataDiskMountDir
		}
		s.dataDiskMigration = &diskMigration{rootFS: s.rootFS, move: move, mounts: mounts}
		return
	}
	move.IsReady = false
	if err := move.Write(layout.DataPartitionMountDir); err != nil {
		log.Print(err)
	}
}

// mountNewDisk fails while an update is on trial, because the reboot after the move would roll back
// to a release that may be unable to use the disk.
func (s *bootState) mountNewDisk(move datadisk.Move) error {
	if l, err := slot.Open(); err == nil {
		if isOnTrial, _ := l.OnTrial(); isOnTrial {
			return errUpdateOnTrial
		}
	}
	device, err := s.waitForDisk(move.PartitionID, dataDiskDetectionTimeout)
	if err != nil {
		return err
	}
	return disk.MountWritable(device, layout.NewDiskMountDir)
}

// progressMessage describes the progress of the migration to the user.
func (m *diskMigration) progressMessage() string {
	p, estimate := m.meter.Progress(), ""
	if p.Remaining > 0 {
		estimate = fmt.Sprintf(", about %d min left", int(p.Remaining.Minutes())+1)
	}
	return fmt.Sprintf("Moving the last of this box's data to %s: %d%% done%s. Nothing is lost, and the other houses keep working. Leave the power on and the disks plugged in. The box will come back online automatically.",
		m.move.DiskName, p.Percent, estimate)
}

// run completes the move and reboots the box.
func (m *diskMigration) run() {
	begin := time.Now()
	if err := m.move.Complete(m.mounts, &m.meter); err != nil {
		log.Printf("move to %s: %v", m.move.DiskName, err)
		m.recordFailure(err)
	} else {
		log.Printf("moved the data to %s in %v", m.move.DiskName, time.Since(begin).Round(time.Second))
	}
	syncAndReboot()
}

// recordFailure gives the move up, unless a disk was disconnected. The next boot then tries again,
// but not for ever, because a weak power supply would keep the box out of service.
func (m *diskMigration) recordFailure(cause error) {
	time.Sleep(2 * dropoutPollInterval) // the first error can precede the removal of the device
	move := m.move
	if move.Dropouts++; move.Dropouts >= maxMoveDropouts || m.isConnected(m.mounts.Source) && m.isConnected(m.mounts.Target) {
		move = move.Failed(filepath.Join(m.mounts.Source, layout.DataDiskStateDir), cause)
	}
	if err := move.Write(m.mounts.Card); err != nil {
		log.Print(err)
	}
}

func (m *diskMigration) isConnected(dir string) bool {
	device, ok := disk.DeviceOf(m.rootFS, dir)
	return !ok || device.IsConnected(m.rootFS)
}
