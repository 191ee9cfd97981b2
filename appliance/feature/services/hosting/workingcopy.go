package hosting

import (
	"bytes"
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strings"

	"github.com/fxamacker/cbor/v2"

	"redhen/appliance/feature/services/objects"
	"redhen/appliance/feature/services/snapshot"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// A service has one disk for its data, and others for its images, so that an update leaves the data in
// place. Their names begin with the service's ID and these suffixes.
const dataDiskSuffix, imageDiskSuffix = "-data", "-image"

func parseDiskName(name string) (_ ident.ShardID, isData bool) {
	text, _, _ := strings.Cut(name, "-")
	id, _ := ident.ParseShardID(text) // no service has the ID of an unknown disk
	return id, strings.HasSuffix(name, dataDiskSuffix)
}

// diskSize returns the size of a disk with room for the given content and for ext4's own data.
func diskSize(content int64) int64 { return (content + content/16 + 48<<20) &^ (1<<20 - 1) }

func (t target) dataDiskSize() int64 { return diskSize(int64(t.DiskMiB) << 20) }

// workingCopy holds the unpacked image and the volumes of a service on this box.
type workingCopy struct {
	cfg   *Config
	id    ident.ShardID
	store objects.Store

	images   *imageCache
	data     Disk // nil until it is opened
	dataSize int64
	replica  *snapshot.Replica
}

// label returns what a snapshot records about the program that wrote it.
func (c *workingCopy) label(t target) snapshot.Label {
	return snapshot.Label{Settings: t.encodeProgram(), Architecture: c.cfg.Machine.Architecture}
}

func (t target) encodeProgram() []byte {
	return EncodeLabel(*t.Service.Program, "").Settings
}

func (t target) isSameAs(other target) bool {
	return t.Limits == other.Limits && bytes.Equal(t.encodeProgram(), other.encodeProgram())
}

// DecodeLabel returns the settings under which a snapshot was saved.
func DecodeLabel(label snapshot.Label) (p circlestate.Program, _ error) {
	err := cbor.Unmarshal(label.Settings, &p)
	return p, err
}

// prepare unpacks the image and restores the newest snapshot, unless a request to go back is
// pending. It is cheap if nothing has changed.
func (c *workingCopy) prepare(ctx context.Context, t target) error {
	source, isGoingBack, err := c.source(ctx, t)
	if err != nil {
		return err
	}
	if arch := source.Label.Architecture; arch != "" && arch != c.cfg.Machine.Architecture && !t.Service.Program.CanCrossArchitectures {
		return ProblemDataArchitecture
	}
	if err := c.openData(t); err != nil {
		return err
	}
	if err := c.images.replace(ctx, c.data.IDOffset(), t.Service.Program.Images()...); err != nil || isGoingBack {
		return err
	}
	return c.replica.CatchUp(ctx)
}

// source returns the snapshot from which the program continues.
func (c *workingCopy) source(ctx context.Context, t target) (_ snapshot.Info, isGoingBack bool, _ error) {
	return FindSource(ctx, c.store, t.Service.Program.GoBack)
}

// openData opens the data disk. It replaces a disk of another size, but not while that disk may hold
// unsaved changes of a run, or the files for a new data folder.
func (c *workingCopy) openData(t target) error {
	size := t.dataDiskSize()
	if c.dataSize == size {
		return nil
	}
	disks, err := c.cfg.Machine.Runtime.Disks()
	mustStay := c.replica == nil || c.replica.IsDirty() || c.cfg.readLastRun(c.id).hasFilesFor(t.Service.Program)
	if old := disks[c.id.String()+dataDiskSuffix]; old != 0 && mustStay {
		size = old
	}
	if err != nil || c.dataSize == size {
		return err
	}
	if err := cmp.Or(c.closeData(), os.MkdirAll(c.cfg.servicesDir(), 0o700)); err != nil {
		return err
	}
	disk, err := c.cfg.Machine.Runtime.OpenDisk(c.id.String()+dataDiskSuffix, size)
	if err != nil {
		return err
	}
	c.data, c.dataSize = disk, size
	c.replica = snapshot.Open(c.store, snapshot.Dir{Path: c.volumesDir(), IDOffset: disk.IDOffset(), SpoolDir: c.cfg.servicesDir(), Sync: disk.Sync})
	return c.openData(t) // now the replica can tell whether the old size must stay
}

func (c *workingCopy) volumesDir() string { return filepath.Join(c.data.Path(), "volumes") }

func (c *workingCopy) closeData() error {
	if c.data != nil {
		c.replica.Close()
		if err := c.data.Close(); err != nil {
			return err
		}
	}
	c.data, c.dataSize, c.replica = nil, 0, nil
	return nil
}
