package layout

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"slices"
)

// Fault is something that the start of the system found wrong and that redhen runs with:
// facts, for redhen to say.
type Fault struct {
	Code   FaultCode `json:"code"`
	Disk   string    `json:"disk,omitempty"` // the data disk that it is about, as Order.Words
	Detail string    `json:"why,omitempty"`  // what the system says, for a helper
}

// FaultCode says what is wrong.
type FaultCode string

// What can be wrong.
const (
	FaultCardErrors         FaultCode = "card-faulty" // the file system of the card has had errors
	FaultDiskErrors         FaultCode = "disk-faulty" // that of the data disk
	FaultMigrationFailed    FaultCode = "not-moved"   // the data stays on the card; Why
	FaultDiskNotAdopted     FaultCode = "not-taken"   // the box does not go on with what the disk has; Why
	FaultSetupFailed        FaultCode = "not-set-up"  // the rest of the system; Why
	FaultSettingsUnreadable FaultCode = "no-settings" // the FAT cannot be read; Why
	maxFaults                         = 20            // in the file
	maxFaultDetailLen                 = 500           // bytes
)

// EncodeFaults returns what is to stand at Trouble: one fault a line.
func EncodeFaults(faults []Fault) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	for _, f := range faults[:min(len(faults), maxFaults)] {
		f.Detail = f.Detail[:min(len(f.Detail), maxFaultDetailLen)]
		_ = e.Encode(f) // a buffer takes everything
	}
	return b.Bytes()
}

// ReadFaults returns what the start of the system found wrong; none where it left no
// file. With an error, as much as could be read.
func ReadFaults(root fs.FS) (list []Fault, err error) {
	b, err := ReadSmallFile(root, BootFaultsPath[1:])
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for line := range bytes.Lines(b) {
		var f Fault
		if decodeErr := json.Unmarshal(line, &f); decodeErr != nil {
			err = errors.Join(err, decodeErr)
		} else if f.Code != "" && len(list) < maxFaults && !slices.Contains(list, f) {
			list = append(list, f)
		}
	}
	return list, err
}
