package appliance

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/seed"
	"redhen/provision/statedir"
)

// A box that is stuck and does not heal begins anew by its keeper's hand. Nobody can log in there, so the word
// comes by the card or by the socket; and nobody can see what it still has, so all is set aside, not removed.

// errNoHelp says that nothing is wrong with the box that beginning anew would mend.
var errNoHelp = errors.New("the box need not begin anew")

// gathering is the folder in which a former life is being gathered. That it is there is the order.
const gathering = statedir.Former + "next"

// SetAside has a box that is stuck put all that it has from its circle into a folder: Run ends with
// raftnode.ErrAnew, and the next start finds a fresh box.
func (a *Appliance) SetAside() error {
	if !a.Stuck().AnewHelps() {
		return errNoHelp
	}
	if err := errors.Join(os.MkdirAll(filepath.Join(a.cfg.Dir, gathering), 0o700), atomicfile.SyncNames(a.cfg.Dir)); err != nil {
		return fmt.Errorf("set aside: %w", err)
	}
	a.endLife()
	return nil
}

func asideOrdered(dir string) bool {
	info, err := os.Stat(filepath.Join(dir, gathering))
	return err == nil && info.IsDir()
}

// finishAside carries the order out, also after a power cut. Nothing in the state directory may be open.
func finishAside(dir string, log *slog.Logger) error {
	if !asideOrdered(dir) {
		return nil
	}
	to := filepath.Join(dir, gathering)
	for _, name := range oldLife(dir) {
		if strings.HasPrefix(name, statedir.Former) {
			continue
		}
		if err := os.Rename(filepath.Join(dir, name), unused(filepath.Join(to, name))); err != nil {
			return fmt.Errorf("set aside: %w", err)
		}
	}
	kept := unused(filepath.Join(dir, statedir.Former+time.Now().UTC().Format(time.DateOnly)))
	err := errors.Join(atomicfile.SyncNames(to), atomicfile.SyncNames(dir), forgetCard(seed.Path(filepath.Join(dir, statedir.Seed))))
	if err == nil {
		err = atomicfile.Rename(to, kept)
	}
	if err != nil {
		return fmt.Errorf("set aside: %w", err)
	}
	log.Info("all of the old circle is set aside", "kept", kept)
	return nil
}

// unused returns path, with a number where something has that name.
func unused(path string) string {
	for try, n := path, 2; ; try, n = fmt.Sprintf("%s-%d", path, n), n+1 {
		if _, err := os.Lstat(try); err != nil {
			return try
		}
	}
}

// heedCard begins anew where a file on the card asks for it, and the box is still stuck after a moment. The file
// goes in any case, and first: it must not wait there for a later day.
func (a *Appliance) heedCard(ctx context.Context) error {
	if a.cfg.Boot == "" {
		return nil
	}
	select {
	case <-ctx.Done():
		return nil
	case <-time.After(2 * a.cfg.TryAgain):
	}
	asked, err := seed.TakeAnew(seed.Dir(a.cfg.Boot))
	if asked && err == nil {
		err = a.SetAside()
	}
	if asked && err != nil {
		a.log.Warn("card asks to begin anew, which is not done", "err", err)
	}
	return nil
}
