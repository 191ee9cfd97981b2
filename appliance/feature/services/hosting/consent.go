package hosting

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"redhen/appliance/feature/services/service"
	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/sleep"
	"redhen/provision/statedir"
)

const (
	// BoxMemoryMiB is the memory that a box keeps for itself.
	BoxMemoryMiB = 512
	// MaxServices limits the services that one box hosts.
	MaxServices = 16

	maxConsentFileBytes = 64 << 10
)

// Limits are the resources that a program may use.
type Limits struct {
	MemoryMiB int `json:"memory_mib"`
	DiskMiB   int `json:"disk_mib"`
}

// LimitsOf returns the limits that the managers of a hosted service ask for.
func LimitsOf(s service.Service) Limits { return Limits{s.Program.MemoryMiB, s.Program.DiskMiB} }

// consent is a keeper's answer to whether a service may run on this box. It ends when the box gets
// another keeper.
type consent struct {
	Service ident.ShardID   `json:"service"`
	Keeper  ident.AccountID `json:"keeper"`
	Limits
	IsDeclined bool `json:"declined,omitempty"`
}

// target is a service to which the keeper has consented.
type target struct {
	Service service.Service
	Limits          // the lower of those that the managers ask for and that the keeper allows
	problem Problem // why the box cannot host it
}

func (t target) shouldRun() bool {
	return t.problem == "" && !t.Service.Program.IsStopped
}

// Consent records that the keeper allows a hosted service to run on this box, with the limits in s.
// The caller has checked that the keeper asks for it. If the box cannot host the service, the error
// is a [Problem].
func (h *Host) Consent(s service.Service) error {
	targets, freeMiB, err := h.targets()
	if err != nil {
		return err
	}
	old, isRenewal := targets[s.ID]
	if old.problem == "" {
		freeMiB += old.MemoryMiB
	}
	if problem := h.obstacle(s, s.Program.MemoryMiB, freeMiB); problem != "" {
		return problem
	}
	if len(targets) >= MaxServices && !isRenewal {
		return ProblemTooMany
	}
	return h.store(consent{Service: s.ID, Limits: LimitsOf(s)})
}

// Withdraw records that the keeper does not allow a service on this box. If it ran here, the box stops
// the program, saves its data, leaves the service to other boxes, and deletes its working copy.
func (h *Host) Withdraw(id ident.ShardID) error {
	return h.store(consent{Service: id, IsDeclined: true})
}

func (h *Host) currentConsents() []consent {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.consents // never modified in place
}

// store replaces the keeper's answer for a service, and forgets the services that no longer exist.
func (h *Host) store(answer consent) error {
	answer.Keeper = h.cfg.Keeper()
	services, err := h.cfg.Registry.List()
	if err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	list := slices.DeleteFunc(slices.Clone(h.consents), func(c consent) bool {
		return c.Service == answer.Service && c.IsDeclined || !slices.ContainsFunc(services, func(s service.Service) bool { return s.ID == c.Service })
	})
	if i := slices.IndexFunc(list, func(c consent) bool { return c.Service == answer.Service }); i >= 0 {
		list[i] = answer // keeps its claim to memory
	} else {
		list = append(list, answer)
	}
	if err := h.writeConsents(list); err != nil {
		return err
	}
	sleep.Wake(h.wake)
	return nil
}

// writeConsents replaces all answers. It must be called with h.mu held.
func (h *Host) writeConsents(list []consent) error {
	content, _ := json.Marshal(list) // a consent has no types that could fail
	if err := atomicfile.WriteWithBackup(h.consentFile(), content); err != nil {
		return fmt.Errorf("store the consent to host services: %w", err)
	}
	h.consents = list
	return nil
}

func (h *Host) consentFile() string { return filepath.Join(h.cfg.DataDir, statedir.HostingConsentFile) }

// readConsents returns nothing for a damaged file, which must not count as the keeper's consent.
func (h *Host) readConsents() (list []consent) {
	content, err := atomicfile.ReadWithBackup(h.consentFile(), maxConsentFileBytes)
	if err == nil {
		err = json.Unmarshal(content, &list)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		h.cfg.Logger.Warn("cannot read the consent to host services", "err", err)
		return nil
	}
	return list
}

// targets returns the services to which the current keeper has consented, and the memory that they
// leave for another. Standbys and stopped services count too, so that a program always fits when
// its turn comes.
func (h *Host) targets() (_ map[ident.ShardID]target, freeMiB int, _ error) {
	services, err := h.cfg.Registry.List()
	keeper := h.cfg.Keeper()
	targets, freeMiB := map[ident.ShardID]target{}, max(0, int(h.cfg.Machine.MemoryBytes>>20)-BoxMemoryMiB)
	for _, c := range h.currentConsents() {
		i := slices.IndexFunc(services, func(s service.Service) bool { return s.ID == c.Service })
		// mutant: keep the consent of a former keeper
		if i < 0 || c.IsDeclined || c.Keeper != keeper || !services[i].IsHosted() || !services[i].DeletedAt.IsZero() {
			continue
		}
		s := services[i]
		t := target{Service: s, Limits: Limits{min(c.MemoryMiB, s.Program.MemoryMiB), min(c.DiskMiB, s.Program.DiskMiB)}}
		if t.problem = h.obstacle(s, t.MemoryMiB, freeMiB); t.problem == "" {
			freeMiB -= t.MemoryMiB
		}
		targets[s.ID] = t
	}
	return targets, freeMiB, err
}

// obstacle returns what keeps this box from hosting a service, as far as that is known without
// trying.
func (h *Host) obstacle(s service.Service, memoryMiB, freeMiB int) Problem {
	switch err := h.cfg.Machine.Runtime.Check(); {
	case err != nil:
		return problemOf(err, ProblemIsolation)
	case s.IsDisabledOnThisBox:
		return ProblemHidden
	case s.IsHosted() && !slices.Contains(s.Program.Architectures, h.cfg.Machine.Architecture):
		return ProblemArchitecture
	case memoryMiB > freeMiB || freeMiB == 0:
		return ProblemMemory
	}
	return ""
}
