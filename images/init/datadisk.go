package main

import (
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"redhen/images/disk/datadisk"
	"redhen/images/disk/datapart"
	"redhen/images/layout"
)

// dataDiskTimeout is how long a start waits for the data disk: one on USB takes a few
// seconds until the kernel knows it, one with platters until they turn.
const dataDiskTimeout = 40 * time.Second

// setUpDataDisk has the state directory be where the box keeps it: on the card, where nothing
// says otherwise, or on a data disk; or has it move there.
func (s *bootState) setUpDataDisk() {
	if len(s.fatalMessages) > 0 {
		return
	}
	o, hasOrder, err := datadisk.ReadAssignment(layout.DataDir)
	if err != nil {
		s.recordFatal("The card does not say any more which disk has the data of this box (%v). Nothing was changed. Take another card for this box and keep this one: the first page of the new card offers to go on with the disk.", err)
		return
	}
	if !hasOrder {
		return
	}
	err = errors.New(o.FailureReason)
	if o.FailureReason == "" {
		o, err = s.mountDataDisk(o)
	}
	if err != nil {
		s.handleUnusableDisk(o, err)
		return
	}
	if !o.MoveComplete {
		s.migration = &diskMigration{order: o}
	}
}

// mountDataDisk mounts the data disk, and the state directory from it once it is there. It
// returns the order as it is then.
func (s *bootState) mountDataDisk(o datadisk.Assignment) (datadisk.Assignment, error) {
	part, err := s.waitForDisk(o.PartitionID, dataDiskTimeout)
	if err != nil {
		return o, err
	}
	if err := s.checkDiskFilesystem(part, o); err != nil {
		return o, err
	}
	if err := os.MkdirAll(layout.DataDiskMountDir, 0o700); err != nil {
		return o, err
	}
	if err := syscall.Mount(part, layout.DataDiskMountDir, "ext4", 0, ""); err != nil {
		return o, fmt.Errorf("mount %s: %w", part, err)
	}
	state := filepath.Join(layout.DataDiskMountDir, layout.DataDiskStateDir)
	if o.AdoptExisting {
		adopted, err := o.CompleteAdoption(layout.DataDir, layout.DataDiskMountDir)
		if err != nil {
			return o, errors.Join(err, syscall.Unmount(layout.DataDiskMountDir, 0))
		}
		o = adopted
		// The last known time was noted on the card that is gone.
		if err := saveTime(datadisk.LastUsed(state), lastKnownTimeFile); err != nil {
			log.Print(err)
		}
	}
	if !o.MoveComplete {
		return o, nil
	}
	if err := bindMountState(state, layout.StateDir); err != nil {
		return o, err
	}
	go func() { // ends when the card is wiped, or with the box
		if err := datadisk.WipeFreeSpace(layout.DataDir); err != nil {
			log.Printf("wipe the card: %v", err)
		}
	}()
	return o, nil
}

// checkDiskFilesystem looks at the file system of the disk, as is done with the card's.
func (s *bootState) checkDiskFilesystem(part string, o datadisk.Assignment) error {
	f, err := os.Open(part)
	if err != nil {
		return err
	}
	defer f.Close()
	switch state, err := datapart.Inspect(f); {
	case err != nil:
		return err
	case state == datapart.StateHasErrors:
		s.recordFault(layout.Fault{Code: layout.FaultDiskErrors, Disk: o.DiskName})
	case state != datapart.StateReady:
		return errors.New("what is on it is damaged, or not redhen's")
	}
	return nil
}

// waitForDisk waits until the kernel knows the disk, and no copy of it.
func (s *bootState) waitForDisk(part string, timeout time.Duration) (device string, err error) {
	for deadline := time.Now().Add(timeout); ; time.Sleep(time.Second) {
		if device, err = datadisk.FindPartition(s.root, "/dev", part); err == nil || time.Now().After(deadline) {
			return device, err
		}
	}
}

// bindMountState puts the state directory of the disk over that of the card. What the card
// still has was moved, and is removed: an old state must never run again.
func bindMountState(onDisk, state string) error {
	if _, err := os.Stat(onDisk); err != nil {
		return err
	}
	if err := datadisk.EraseStateDir(state); err != nil {
		return err
	}
	if err := os.MkdirAll(state, 0o700); err != nil {
		return err
	}
	return syscall.Mount(onDisk, state, "", syscall.MS_BIND, "")
}

// handleUnusableDisk goes on without the disk where nothing is on it yet, and does not run where all is.
func (s *bootState) handleUnusableDisk(o datadisk.Assignment, err error) {
	if !o.MoveComplete {
		if err := datadisk.RemoveAssignment(layout.DataDir); err != nil {
			log.Print(err)
		}
		code := layout.FaultMigrationFailed
		if o.AdoptExisting {
			code = layout.FaultDiskNotAdopted
		}
		s.recordFault(layout.Fault{Code: code, Disk: o.DiskName, Detail: err.Error()})
		return
	}
	if errors.Is(err, datadisk.ErrDuplicateDisk) {
		s.missingDiskGUID = o.PartitionID
		s.recordFatal("What this box keeps is on the disk “%s”, and a copy of that disk is plugged in, too. Nothing is lost. Unplug the one that the box is not to go on with, and it starts by itself.", o.DiskName)
		return
	}
	if errors.Is(err, datadisk.ErrDiskNotFound) {
		s.missingDiskGUID = o.PartitionID
		s.recordFatal("What this box keeps is on the disk “%s”, which is not plugged in. Nothing is lost. Plug it in, and the box starts by itself. If it is broken, write the card anew and let the box take the place of the old one: what friends keep comes back.", o.DiskName)
		return
	}
	s.recordFatal("What this box keeps is on the disk “%s”, which cannot be used (%v). Nothing was changed. Take the power off and on again; if that does not help, write the card anew and let the box take the place of the old one: what friends keep comes back.", o.DiskName, err)
}

// rebootWhenDiskAppears restarts the box when the disk that was not there is.
func (s *bootState) rebootWhenDiskAppears() {
	if s.missingDiskGUID == "" {
		return
	}
	for {
		if _, err := s.waitForDisk(s.missingDiskGUID, time.Hour); err == nil {
			syncAndReboot()
			return
		}
	}
}

// hungDiskTimeout is how long a restart waits for a disk.
const hungDiskTimeout = 2 * time.Minute

// syncAndReboot restarts the box, into the slot that is confirmed.
func syncAndReboot() {
	synced := make(chan struct{})
	go func() { // ends with the box at the latest
		syscall.Sync()
		close(synced)
	}()
	select {
	case <-synced:
	case <-time.After(hungDiskTimeout):
	}
	if err := syscall.Reboot(syscall.LINUX_REBOOT_CMD_RESTART); err != nil {
		log.Printf("restart: %v", err)
	}
}

// diskMigration is the data of the box on its way from the card to a disk.
type diskMigration struct {
	order                   datadisk.Assignment
	copiedBytes, totalBytes atomic.Int64 // bytes
}

// progressMessage tells how far it is.
func (m *diskMigration) progressMessage() string {
	const mib = 1 << 20
	return fmt.Sprintf("What this box keeps moves from its card to %s: %d of %d MiB are there. Nothing is lost, and friends go on meanwhile. Leave the power on; the box comes back by itself.",
		m.order.DiskName, m.copiedBytes.Load()/mib, m.totalBytes.Load()/mib)
}

// run moves all of it and restarts the box. Until the order says so, the card counts and
// the move can begin again; from then on the disk does.
func (m *diskMigration) run() {
	begin := time.Now()
	err := m.copyState()
	if err == nil {
		m.order.MoveComplete = true
		err = m.order.Write(layout.DataDir)
	}
	if err != nil {
		log.Printf("move to %s: %v", m.order.DiskName, err)
		m.order.MoveComplete, m.order.FailureReason = false, err.Error()
		if err := m.order.Write(layout.DataDir); err != nil {
			log.Print(err) // it is tried again after the restart
		}
	} else {
		log.Printf("moved %d MiB to %s in %v", m.copiedBytes.Load()>>20, m.order.DiskName, time.Since(begin).Round(time.Second))
	}
	if err := syscall.Unmount(layout.DataDiskMountDir, 0); err != nil {
		log.Printf("unmount: %v", err)
	}
	syncAndReboot()
}

func (m *diskMigration) copyState() error {
	totalBytes, err := datadisk.DirSize(layout.StateDir)
	if err != nil {
		return err
	}
	m.totalBytes.Store(totalBytes)
	return datadisk.CopyDir(layout.StateDir, filepath.Join(layout.DataDiskMountDir, layout.DataDiskStateDir), m.copiedBytes.Store)
}
