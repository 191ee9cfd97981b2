package flash

import (
	"context"
	"io/fs"

	"redhen/provision/seed"
)

// CardWriter writes cards for other boxes at a running one, from the slot that runs there.
type CardWriter struct {
	System RunningSystem
	RootFS fs.FS // rooted at /: tells of disks and mounts
}

// ListCards are the disks that a card could be written to.
func (b CardWriter) ListCards() []Target { return ListCards(b.RootFS) }

// CheckTarget judges the device at path. One that does not look like a card is taken only with
// anyDisk. The error is a *Refusal.
func (b CardWriter) CheckTarget(path string, anyDisk bool) (Target, error) {
	t, err := CheckTarget(b.RootFS, path)
	switch {
	case err != nil:
		return t, err
	case !t.IsDevice:
		return t, newRefusal("%s is no card. Nothing was changed. Name the device of a card in this box's reader.", path)
	case !t.LooksLikeCard && !anyDisk:
		return t, newRefusal("%s does not look like a card: it is a %s. Nothing was changed. If you are sure, say that any disk will do.", path, t.Description)
	}
	return t, nil
}

// WriteCard writes a card with settings, and reads it back. Explain puts the error into words.
func (b CardWriter) WriteCard(ctx context.Context, t Target, s seed.Seed) error {
	image, err := b.System.BuildImage(ctx)
	if err != nil {
		return err
	}
	defer image.Close()
	return WriteImage(ctx, t, image, s, nil)
}
