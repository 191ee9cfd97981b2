package flash

import (
	"context"
	"io/fs"
	"path/filepath"
	"slices"

	"redhen/provision/bootconfig"
)

// CardWriter lets a running box write SD cards for other boxes. It builds their image from the
// kernel and root file system that the box is running.
type CardWriter struct {
	RunningSystem RunningSystem
	RootFS        fs.FS // rooted at /; provides information on disks and mounts
	// IsBackupDisk reports whether the disk with this kernel name receives backups. It may be nil.
	IsBackupDisk func(name string) bool
}

// ListCards returns the disks that could be flashed.
func (w CardWriter) ListCards() []Target { return slices.DeleteFunc(ListCards(w.RootFS), w.hasBackup) }

func (w CardWriter) hasBackup(t Target) bool {
	return w.IsBackupDisk != nil && w.IsBackupDisk(filepath.Base(t.Path))
}

// CheckTarget checks that the device at path may be flashed. A device that does not look like an SD
// card is accepted only if anyDisk is true. The error is a *[RefusedError].
func (w CardWriter) CheckTarget(path string, anyDisk bool) (Target, error) {
	t, err := CheckTarget(w.RootFS, path)
	switch {
	case err != nil:
		return t, err
	case !t.IsDevice:
		return t, newRefusal("%s is not an SD card. Nothing was changed. Specify the device of a card in this box's reader.", path)
	case w.hasBackup(t):
		return t, newRefusal("%s holds a backup of your circle. Nothing was changed. Use another card, or stop that backup first.", path)
	case !t.LooksLikeSDCard && !anyDisk:
		return t, newRefusal("%s does not look like an SD card: it is a %s. Nothing was changed. To use it anyway, allow any disk.", path, t.Description)
	}
	return t, nil
}

// WriteCard writes the image and the settings to an SD card, and verifies both by reading them
// back. [ExplainWriteError] turns the error into a message for the user.
func (w CardWriter) WriteCard(ctx context.Context, t Target, s bootconfig.Settings) error {
	image, err := w.RunningSystem.BuildImage(ctx)
	if err != nil {
		return err
	}
	defer image.Close()
	return WriteImage(ctx, t, image, s, nil)
}
