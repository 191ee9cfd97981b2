package appliance

import (
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"

	"redhen/provision/atomicfile"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/statedir"
)

func keptRelays(dir string, log *slog.Logger) (list []addrbook.Rented) {
	b, err := atomicfile.Kept(filepath.Join(dir, statedir.Relays), 4<<10)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("list of relays unreadable, taken for empty", "err", err)
	}
	for line := range strings.Lines(string(b)) {
		r, err := addrbook.ParseRented(strings.TrimSpace(line))
		if err != nil {
			log.Warn("relay left out", "err", err)
			continue
		}
		list = append(list, r)
	}
	return list
}

// Rented returns the rented relays that a keeper named at the page.
func (a *Appliance) Rented() []addrbook.Rented { return keptRelays(a.cfg.Dir, a.log) }

// Rent has the circle reached through these rented relays, for good, beside those that the program was started with.
func (a *Appliance) Rent(relays []addrbook.Rented) error {
	var lines strings.Builder
	for _, r := range relays {
		lines.WriteString(r.String() + "\n")
	}
	if err := atomicfile.Keep(filepath.Join(a.cfg.Dir, statedir.Relays), []byte(lines.String())); err != nil {
		return err
	}
	a.useRelays()
	return nil
}

func (a *Appliance) useRelays() {
	a.host.UseRelays(slices.Concat(a.cfg.Relays, a.Rented()), a.circle.Chain)
}
