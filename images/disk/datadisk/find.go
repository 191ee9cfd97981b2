package datadisk

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/diskfs/go-diskfs/partition/gpt"

	"redhen/board/disk"
	"redhen/images/disk/datapart"
	"redhen/images/disk/flash"
	"redhen/images/layout"
)

// The errors of Find.
var (
	ErrNoDisk = errors.New("it is not plugged in")
	ErrTwice  = errors.New("it is plugged in twice: one disk is a copy of the other")
)

// Find returns the device of the partition that an order names: names of devices change from
// start to start, and from board to board. root is rooted at /, dev is where devices are.
func Find(root fs.FS, dev, id string) (device string, err error) {
	for _, p := range freeParts(root, dev) {
		if !strings.EqualFold(p.id, id) {
			continue
		}
		if device != "" { // by turns each would miss what the other was told
			return "", ErrTwice
		}
		device = p.device
	}
	if device == "" {
		return "", ErrNoDisk
	}
	return device, nil
}

// part is a partition that can be found again.
type part struct {
	disk          disk.Disk
	device, label string
	id            string // as Order.Part
}

// freeParts are those of all disks that are not in use.
func freeParts(root fs.FS, dev string) (all []part) {
	for _, d := range disk.List(root) {
		if _, used := flash.InUse(root, d); used {
			continue
		}
		ids := idsOf(filepath.Join(dev, d.Name))
		for _, p := range d.Parts {
			if id := ids[p.Number]; id != "" {
				all = append(all, part{d, filepath.Join(dev, p.Name), p.Label, id})
			}
		}
	}
	return all
}

// dataParts are those of them that were made for the data of a box.
func dataParts(root fs.FS, dev string) []part {
	return slices.DeleteFunc(freeParts(root, dev), func(p part) bool { return p.label != layout.DataLabel })
}

// idsOf returns what tells the partitions of a disk from all others, by their numbers; none
// where it cannot be read.
func idsOf(device string) map[int]string {
	f, err := os.Open(device)
	if err != nil {
		return nil
	}
	defer f.Close()
	t, err := gpt.Read(f, layout.Sector, layout.Sector)
	if err != nil {
		return nil
	}
	ids := map[int]string{}
	for _, p := range t.Partitions {
		ids[p.Index] = p.GUID
		if p.GUID == layout.PartGUID(layout.DataPart) { // as on every card
			ids[p.Index] = datapart.ID(io.NewSectionReader(f, int64(p.Start)*layout.Sector, int64(p.Size)))
		}
	}
	return ids
}
