package appliance

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"redhen/appliance/circle"
	"redhen/provision/atomicfile"
	"redhen/provision/seed"
	"redhen/provision/statedir"
	"redhen/raftnode"
)

// A box that has left its circle, or is alone in it, can be used anew: it removes what it
// has of its old life, and is as after its first start. The key goes, too: the old circle
// knows it as that of a box which left.

// BeginAnew has a box that is out of its circle, or alone in it, forget everything: Run ends
// with raftnode.ErrAnew, and the next start finds a fresh box. It returns
// circle.ErrInCircle, and changes nothing, while there are others in the circle.
func (a *Appliance) BeginAnew() error {
	if !a.circle.Left() && !a.circle.Out() && !a.circle.Alone() {
		return circle.ErrInCircle
	}
	if err := atomicfile.Replace(filepath.Join(a.cfg.Dir, statedir.Anew), anewNote(a.id)); err != nil {
		return fmt.Errorf("begin anew: %w", err)
	}
	a.endLife()
	return nil
}

// endLife ends Run, for the box to begin anew.
func (a *Appliance) endLife() {
	a.log.Info("box begins anew")
	select {
	case a.anew <- struct{}{}:
	default: // somebody was faster
	}
}

// awaitAnew returns raftnode.ErrAnew when the box is to begin anew.
func (a *Appliance) awaitAnew(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-a.anew:
		return raftnode.ErrAnew
	}
}

// finishAnew removes the old life, if the box is to begin anew; after a power cut, what is
// left of it. Nothing in the state directory may be open.
func finishAnew(dir string, log *slog.Logger) error {
	note := filepath.Join(dir, statedir.Anew)
	if _, err := os.Stat(note); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return fmt.Errorf("begin anew: %w", err)
	}
	if !meantAnew(dir) {
		log.Warn("note to begin anew is not for this box", "err", atomicfile.Remove(note))
		return nil
	}
	for _, name := range oldLife(dir) {
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			return fmt.Errorf("begin anew: %w", err)
		}
	}
	if err := forgetCard(seed.Path(filepath.Join(dir, statedir.Seed))); err != nil {
		return fmt.Errorf("begin anew: %w", err)
	}
	err := atomicfile.SyncNames(dir) // before the note goes
	if err == nil {
		err = atomicfile.Remove(note)
	}
	if err != nil {
		return fmt.Errorf("begin anew: %w", err)
	}
	log.Info("nothing of the old circle is left")
	return nil
}

// oldLife returns the names in a state directory of what the box has from its circle, the keys first.
func oldLife(dir string) (names []string) {
	for _, pattern := range statedir.OfCircle.Tops() {
		found, _ := fs.Glob(os.DirFS(dir), pattern) // fails for a bad pattern alone
		names = append(names, found...)
		if _, err := os.Lstat(filepath.Join(dir, pattern+statedir.DotNew)); err == nil {
			names = append(names, pattern+statedir.DotNew) // a spare would bring its note back
		}
	}
	return names
}

// forgetCard leaves of the card's settings what belongs to the computer.
func forgetCard(data seed.Store) error {
	was, err := seed.Load(data)
	if stays := ofComputer(was); err != nil || !stays.Equal(was) {
		return seed.Save(data, stays)
	}
	return nil
}

func ofComputer(s seed.Seed) seed.Seed {
	return seed.Seed{TimeZone: s.TimeZone, Country: s.Country, Wifi: s.Wifi, Setup: s.Setup}
}
