package hosting

import (
	"errors"
	"slices"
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

// noticeNewKeeper makes unsavedRetention begin for the services that a former keeper has allowed,
// because the box may have been off since long before it got its new keeper. It then forgets those
// consents, so that the period begins only once.
func (h *Host) noticeNewKeeper() {
	h.mu.Lock()
	defer h.mu.Unlock()
	keeper := h.cfg.Keeper()
	remaining := slices.Clone(h.consents)
	for i, c := range slices.Backward(h.consents) {
		run := h.cfg.runFile(c.Service)
		if c.Keeper != keeper && !c.IsDeclined && run.exists() {
			run.touch()
			remaining = slices.Delete(remaining, i, i+1)
		}
	}
	if len(remaining) == len(h.consents) {
		return
	}
	if keeper == "" { // the box does not know its keeper, so the consents may still be valid
		return
	}
	if err := h.writeConsents(remaining); err != nil {
		h.cfg.Logger.Warn("cannot forget the consent of a former keeper", "err", err)
	}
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
	h.noticeNewKeeper()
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
