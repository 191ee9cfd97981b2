package boot

import (
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"

	"redhen/appliance/feature/remoteaccess"
	"redhen/appliance/frontend/api/ops"
	"redhen/provision/atomicfile"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/statedir"
)

// domainFeature makes the box reachable from the internet under the circle's public name.
func (a *Appliance) domainFeature() feature {
	pages := &remoteaccess.Pages{DomainManager: a.gateway, KeeperKeys: a.circle}
	if a.cfg.EnableMDNSAndPortMapping {
		pages.Registrar = a.gateway.DomainManager
	}
	return feature{
		operations: ops.Domains{Circle: a.circle, Manager: a.gateway}.Operations(),
		pages:      pagesOf(pages),
		services:   []service{{name: "public name", run: a.gateway.Run}},
	}
}

// workingDomain returns the public name of the circle, or "" unless that name works.
func (a *Appliance) workingDomain() string {
	n, _ := a.gateway.PublicName() // on error there is no working name
	return n.WorkingHost()
}

// loadRentedRelays reads the stored list of rented relays. It skips malformed lines and treats an
// unreadable file as empty.
func loadRentedRelays(dir string, log *slog.Logger) (list []addrbook.RentedRelay) {
	b, err := atomicfile.ReadWithBackup(filepath.Join(dir, statedir.RentedRelaysFile), 4<<10)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("cannot read relay list, treating it as empty", "err", err)
	}
	for line := range strings.Lines(string(b)) {
		r, err := addrbook.ParseRentedRelay(strings.TrimSpace(line))
		if err != nil {
			log.Warn("skipped invalid relay entry", "err", err)
			continue
		}
		list = append(list, r)
	}
	return list
}

// RentedRelays returns the rented relays that a keeper has entered in the web UI.
func (a *Appliance) RentedRelays() []addrbook.RentedRelay {
	return loadRentedRelays(a.cfg.StateDir, a.log)
}

// SetRentedRelays stores the rented relays through which the circle can be reached, and starts to
// use them. They are used in addition to the relays in Config.
func (a *Appliance) SetRentedRelays(relays []addrbook.RentedRelay) error {
	var lines strings.Builder
	for _, r := range relays {
		lines.WriteString(r.String() + "\n")
	}
	if err := atomicfile.WriteWithBackup(filepath.Join(a.cfg.StateDir, statedir.RentedRelaysFile), []byte(lines.String())); err != nil {
		return err
	}
	a.applyRelays()
	return nil
}

// applyRelays makes the box use the relays that have invited the circle, those in Config and those
// that a keeper has entered. A box without its key cannot prove to a relay that it is a member.
func (a *Appliance) applyRelays() {
	if !a.boxIdentity.IsKeyless {
		a.p2pHost.SetExcludedRentedRelays(a.gateway.DomainManager.RemovedRelays())
		a.p2pHost.SetRentedRelays(a.allRentedRelays(), a.circle.EncodedRosterChain)
	}
}

func (a *Appliance) allRentedRelays() (list []addrbook.RentedRelay) {
	for _, r := range slices.Concat(a.gateway.DomainManager.InvitedRelayAddrs(), a.cfg.RentedRelays, a.RentedRelays()) {
		if !slices.Contains(list, r) {
			list = append(list, r)
		}
	}
	return list
}
