package layout

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"slices"
)

// BootFault is a problem that init found during boot and that does not prevent redhen from running. It
// holds only the facts; redhen turns them into a message.
type BootFault struct {
	Code     FaultCode `json:"code"`
	DiskName string    `json:"disk,omitempty"` // name of the affected data disk, as in [datadisk.DiskAssignment.DiskName]
	Detail   string    `json:"why,omitempty"`  // the system's error message, for troubleshooting
}

// FaultCode identifies the kind of a [BootFault].
type FaultCode string

// The fault codes, and the limits of the faults file.
const (
	FaultCardFileSystemErrors FaultCode = "card-faulty" // the card's file system has had errors
	FaultDiskFileSystemErrors FaultCode = "disk-faulty" // the data disk's file system has had errors
	FaultDataMigrationFailed  FaultCode = "not-moved"   // the data stays where it was; see Detail
	FaultDiskNotAdopted       FaultCode = "not-taken"   // the box could not take over another box's data on the disk; see Detail
	FaultSetupFailed          FaultCode = "not-set-up"  // setting up the rest of the system failed; see Detail
	FaultSettingsUnreadable   FaultCode = "no-settings" // the boot partition cannot be read; see Detail
	maxBootFaultsInFile                 = 20            // most faults that are written to or read from the faults file
	maxFaultDetailLen                   = 500           // in bytes
)

// The codes of the faults that keep init from applying the file redhen-cmdline.txt.
const (
	FaultKernelArgInvalid     FaultCode = "kernel-arg-invalid"      // Detail is the argument
	FaultKernelArgsFailed     FaultCode = "kernel-args-failed"      // the box did not boot with the arguments
	FaultKernelArgsNotApplied FaultCode = "kernel-args-not-applied" // see Detail
)

// EncodeFaults returns the content of the file at BootFaultsPath: one fault per line, as JSON.
func EncodeFaults(faults []BootFault) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	for _, f := range faults[:min(len(faults), maxBootFaultsInFile)] {
		f.Detail = f.Detail[:min(len(f.Detail), maxFaultDetailLen)]
		_ = e.Encode(f) // writing to a buffer never fails
	}
	return b.Bytes()
}

// ReadFaults returns the faults that init found during boot, or none if init left no file. If it
// returns an error, it also returns the faults that it could read.
func ReadFaults(root fs.FS) (list []BootFault, err error) {
	b, err := ReadSmallFile(root, BootFaultsPath[1:])
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for line := range bytes.Lines(b) {
		var f BootFault
		if decodeErr := json.Unmarshal(line, &f); decodeErr != nil {
			err = errors.Join(err, decodeErr)
		} else if f.Code != "" && len(list) < maxBootFaultsInFile && !slices.Contains(list, f) {
			list = append(list, f)
		}
	}
	return list, err
}
