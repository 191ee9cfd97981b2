package hosting

import (
	"errors"
	"time"

	"redhen/appliance/feature/services/service"
	"redhen/provision/atomicfile"
	"redhen/provision/ident"
)

// unsavedRetention is how long a box keeps the disk of a run that could not save its last changes,
// after it has stopped hosting the service. The time of the run file says when that period began.
const unsavedRetention = 30 * 24 * time.Hour

// extendRetention makes unsavedRetention begin again for the services whose changes must wait. It
// writes at most once a day for each service that still exists.
func (h *Host) extendRetention() {
	services, _ := h.cfg.Registry.List() // without the list, no disk is deleted
	for _, s := range services {
		run := h.cfg.runFile(s.ID)
		if !run.exists() || time.Since(run.LastUsed()) < 24*time.Hour {
			continue
		}
		if h.mustExtendRetention(s, run) {
			run.touch()
		}
	}
}

// mustExtendRetention reports whether the time of a run file is too early to count from.
func (h *Host) mustExtendRetention(s service.Service, run runFile) bool {
	if _, isTarget := h.lastTargets[s.ID]; isTarget { // in case the box goes down just when that ends
		return true
	}
	if run.LastUsed().Before(s.DeletedAt) { // the service was removed while the box was off
		return true
	}
	return h.cfg.Machine.Runtime.Check() != nil // nobody can save the changes meanwhile
}

// removeUnusedDisks deletes the disks of the services that are not among the targets, except for the
// data disks that are within unsavedRetention.
func (h *Host) removeUnusedDisks(targets map[ident.ShardID]target) {
	for id := range h.lastTargets {
		if _, isTarget := targets[id]; !isTarget {
			h.cfg.runFile(id).touch()
		}
	}
	h.lastTargets = targets
	h.extendRetention()
	disks, _ := h.cfg.Machine.Runtime.Disks() // the next call tries again
	for name := range disks {
		id, isData := parseDiskName(name)
		if _, isTarget := targets[id]; isTarget || h.worker(id) != nil {
			continue
		}
		run := h.cfg.runFile(id)
		if isData && time.Since(run.LastUsed()) < unsavedRetention {
			continue
		}
		err := h.cfg.Machine.Runtime.RemoveDisk(name)
		if err == nil && isData {
			err = errors.Join(run.remove(), atomicfile.Remove(h.cfg.lastRunPath(id)))
		}
		if err != nil {
			h.cfg.Logger.Warn("cannot delete the disk of a service", "disk", name, "err", err)
		}
	}
}
