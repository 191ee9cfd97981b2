package program

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/services/hosting"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/settingtext"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

const (
	// stateOffline is the state of a box that does not answer.
	stateOffline hosting.State = "offline"
	// minBytesOutsideVolumes is the size from which unsaved files are more than sockets and caches.
	minBytesOutsideVolumes = 1 << 20
)

// place names an active box.
type place struct {
	id         ident.BoxID
	box, house string
	label      string // the house, and also the box if the house has several
}

func (m *Manager) places() (list []place) {
	circlestate.Inspect(m.cfg.ViewCircleState, func(v circlestate.View) {
		boxCounts := map[string]int{}
		for _, box := range v.Roster().ActiveBoxes() {
			house, _ := v.Roster().House(box.House)
			list = append(list, place{box.ID, box.Name, house.Name, house.Name})
			boxCounts[house.Name]++
		}
		for i, p := range list {
			if boxCounts[p.house] > 1 {
				list[i].label += " (" + p.box + ")"
			}
		}
	})
	return list
}

// Describe returns the settings and the status of a hosted service, in the language of ctx.
func (m *Manager) Describe(ctx context.Context, s service.Service) *service.ProgramOverview {
	p := s.Program
	o := &service.ProgramOverview{
		Image: p.ImageName, Digest: p.Image, Preset: p.Preset, Port: p.Port, Volumes: append([]string{}, p.Volumes...),
		MemoryMiB: p.MemoryMiB, DiskMiB: p.DiskMiB, Args: p.Args, IsStopped: p.IsStopped,
	}
	o.Env, o.SecretEnv = s.Variables()
	o.Entrypoint, o.User = p.Entrypoint, p.User
	o.Containers = describeContainers(*p)
	o.Warnings = proxyWarnings(i18n.FromContext(ctx), *p)
	o.HasSecretsFromBeforeSplit = m.hasSecretsFromBeforeSplit(s)
	if o.HasSecretsFromBeforeSplit {
		o.Warnings = append(o.Warnings, i18n.FromContext(ctx).Translate("program.warning.split"))
	}
	statuses := m.cfg.Host.Statuses(ctx, s.ID)
	describeStatus(i18n.FromContext(ctx), o, m.places(), statuses)
	describeFolders(i18n.FromContext(ctx), o, *p, statuses)
	return o
}

// hasSecretsFromBeforeSplit reports whether a box that has split off knows the client secret of s. The
// circle does not record the age of the other secrets, so managers are asked to replace those first.
func (m *Manager) hasSecretsFromBeforeSplit(s service.Service) bool {
	return circlestate.Read(m.cfg.ViewCircleState, func(v circlestate.View) bool {
		ref := circlestate.CredentialRef{Kind: circlestate.CredClientSecret, ID: s.ClientSecretHash[:]}
		origin, _ := v.CredentialOrigin(ref) // a secret of unknown origin counts as old
		return slices.ContainsFunc(v.Roster().AllBoxes(), func(b roster.Box) bool {
			return b.Status == roster.StatusSplitOff && b.StatusRevision > origin.RosterLenAtCreation
		})
	})
}

// describeStatus fills in the fields of o that depend on the boxes.
func describeStatus(tr *i18n.Translator, o *service.ProgramOverview, places []place, statuses []hosting.BoxStatus) {
	sentences := map[hosting.State][]string{}
	var saved, delays []string
	isActive := func(s hosting.BoxStatus) bool {
		return s.State == hosting.StateRunning || s.State == hosting.StateStarting
	}
	for _, p := range places {
		s := hosting.BoxStatus{State: stateOffline}
		if i := slices.IndexFunc(statuses, func(s hosting.BoxStatus) bool { return s.Box == p.id }); i >= 0 {
			s = statuses[i]
		}
		box := describeBox(tr, p, s)
		if s.State == hosting.StateFailed && !slices.ContainsFunc(statuses, isActive) { // the boxes usually fail alike
			box.Status = describeState(tr, p, hosting.BoxStatus{State: s.State})
			if cause := describeProblem(tr, s.Problem, s.FreeMemoryMiB); !slices.Contains(o.Warnings, cause) {
				o.Warnings = append(o.Warnings, cause)
			}
		}
		o.Boxes, sentences[s.State] = append(o.Boxes, box), append(sentences[s.State], describeState(tr, p, s))
		// A box whose program has ended may still have changes that it cannot save.
		o.IsRunning, o.Warnings = o.IsRunning || s.State == hosting.StateRunning, append(o.Warnings, warnings(tr, s)...)
		o.IsUpdatePending = o.IsUpdatePending || s.IsUpdatePending
		if s.IsUpdatePending && s.UpdateProblem == "" {
			sentences[s.State] = append(sentences[s.State], tr.Translate("program.update.preparing"))
		}
		awaited, exited := describeContainerStates(tr, s)
		delays = slices.Concat(delays, awaited, describeOtherPorts(tr, o.Port, s))
		o.Warnings = append(o.Warnings, exited...)
		if s.SavedAgo > 0 && o.HasDataFolders() && isActive(s) {
			saved = []string{describeSaved(tr, s.SavedAgo)}
		}
	}
	if !o.HasDataFolders() {
		o.Warnings = append(o.Warnings, tr.Translate("program.warning.no-volumes"))
	}
	active := slices.Concat(sentences[hosting.StateRunning], sentences[hosting.StateStarting])
	waiting := slices.Concat(sentences[hosting.StatePreparing], sentences[hosting.StateBlocked])
	if sentences[hosting.StateFailed] != nil {
		waiting = slices.Insert(waiting, 0, tr.Translate("program.status.failed"))
	}
	switch ready := sentences[hosting.StateReady]; {
	case active != nil:
		if ready == nil {
			ready = slices.Concat([]string{tr.Translate("program.status.no-standby")}, sentences[hosting.StatePreparing])
		}
		o.Status = strings.Join(slices.Concat(active, delays, ready, saved), " ")
	case o.IsStopped:
		o.Status = tr.Translate("program.status.stopped")
	case sentences[stateOffline] != nil: // the program may run there
		o.Status = strings.Join(slices.Concat([]string{tr.Translate("program.status.unknown")}, waiting, ready, sentences[stateOffline]), " ")
	case waiting != nil || ready != nil:
		o.Status = strings.Join(slices.Concat([]string{tr.Translate("program.status.not-running")}, waiting, ready), " ")
	case slices.ContainsFunc(o.Boxes, func(b service.BoxOverview) bool { return b.Problem == "" }):
		o.Status = tr.Translate("program.status.no-consent")
	default:
		o.Status = tr.Translate("program.status.no-box")
	}
}

func describeBox(tr *i18n.Translator, p place, s hosting.BoxStatus) service.BoxOverview {
	b := service.BoxOverview{
		Box: p.box, House: p.house, State: string(s.State), Problem: string(s.Problem), Status: describeState(tr, p, s),
		Detail: s.Detail, NeedsConsent: s.NeedsConsent,
	}
	if s.NeedsConsent {
		b.Status += " " + tr.Translate("program.status.needs-consent", "memory", settingtext.FormatMiB(s.Allowed.MemoryMiB), "disk", settingtext.FormatMiB(s.Allowed.DiskMiB))
	}
	return b
}

func describeState(tr *i18n.Translator, p place, s hosting.BoxStatus) string {
	if s.Problem != "" && (s.State == hosting.StateNotAllowed || s.State == hosting.StateDeclined) {
		s.State = hosting.StateBlocked // the keeper's answer would change nothing
	}
	key := "program.state." + string(s.State)
	if !tr.HasMessage(key) { // from a newer release
		key = "program.state.preparing"
	}
	return strings.TrimSpace(tr.Translate(key, "house", p.label) + " " + describeProblem(tr, s.Problem, s.FreeMemoryMiB))
}

// describeProblem returns "" for no problem, and for one that only a newer release knows.
func describeProblem(tr *i18n.Translator, problem hosting.Problem, freeMiB int) string {
	if key := "program.problem." + string(problem); tr.HasMessage(key) {
		return tr.Translate(key, "free", settingtext.FormatMiB(freeMiB))
	}
	return ""
}

func describeSaved(tr *i18n.Translator, ago time.Duration) string {
	if ago < 2*time.Minute {
		return tr.Translate("program.saved.seconds", "n", max(1, int(ago.Seconds())))
	} else if ago < 2*time.Hour {
		return tr.Translate("program.saved.minutes", "n", int(ago.Minutes()))
	}
	return tr.Translate("program.saved.hours", "n", int(ago.Hours()))
}

func warnings(tr *i18n.Translator, s hosting.BoxStatus) (list []string) {
	if s.UpdateProblem != "" {
		list = append(list, tr.Translate("program.update.failed")+" "+describeProblem(tr, s.UpdateProblem, 0))
	}
	if s.State == hosting.StateStarting && s.IsFailing {
		list = append(list, tr.Translate("program.warning.failing"))
	}
	if s.SaveProblem != "" {
		list = append(list, tr.Translate("program.warning.unsaved")+" "+describeProblem(tr, s.SaveProblem, 0))
	}
	if s.IsDiskFull {
		list = append(list, describeProblem(tr, hosting.ProblemVolumeFull, 0))
	} else if usesAtLeast(s, roomyPercent) {
		limit := settingtext.FormatMiB(s.Allowed.DiskMiB)
		list = append(list, tr.Translate("program.warning.nearly-full", "used", settingtext.FormatMiB(int(s.UsedBytes>>20)), "limit", limit))
	}
	if s.BytesOutsideVolumes >= minBytesOutsideVolumes && len(s.UnsavedFolders) == 0 {
		list = append(list, tr.Translate("program.warning.outside", "size", tr.FormatBytes(s.BytesOutsideVolumes)))
	}
	return list
}

// Hosting describes each hosted service as the keeper of this box sees it. It asks no other box.
func (m *Manager) Hosting(tr *i18n.Translator) ([]service.HostingOverview, error) {
	services, err := m.cfg.Services.List()
	list := []service.HostingOverview{}
	for _, s := range services {
		if !s.IsHosted() || !s.DeletedAt.IsZero() {
			continue
		}
		status, statusErr := m.cfg.Host.LocalStatus(s.ID)
		err = cmp.Or(err, statusErr)
		list = append(list, service.HostingOverview{
			Name: s.Name, Image: s.Program.ImageName, Managers: m.loginNames(s.EditorIDs...), ManagerIDs: s.EditorIDs, MemoryMiB: s.Program.MemoryMiB,
			DiskMiB: s.Program.DiskMiB, BoxOverview: describeBox(tr, m.placeOf(status.Box), status), Containers: describeContainers(*s.Program),
		})
	}
	return list, err
}

func (m *Manager) placeOf(box ident.BoxID) place {
	places := m.places()
	if i := slices.IndexFunc(places, func(p place) bool { return p.id == box }); i >= 0 {
		return places[i]
	}
	return place{}
}

func (m *Manager) hostedByName(name string) (service.Service, error) {
	s, err := m.cfg.Services.ByName(name)
	if err != nil || !s.IsHosted() {
		return s, errUnknown
	}
	return s, nil
}

// Allow records that the keeper of this box allows a service to run on it. It refuses if the service
// asks for more than the limits that the keeper has seen. A limit of zero accepts any.
func (m *Manager) Allow(ctx context.Context, keeper ident.AccountID, name string, seen hosting.Limits) error {
	s, err := m.hostedByName(name)
	if err != nil {
		return err
	}
	if p := s.Program; p.MemoryMiB > cmp.Or(seen.MemoryMiB, p.MemoryMiB) || p.DiskMiB > cmp.Or(seen.DiskMiB, p.DiskMiB) {
		return i18n.Conflict("limits-changed", "program.error.limits", "memory", settingtext.FormatMiB(p.MemoryMiB), "disk", settingtext.FormatMiB(p.DiskMiB))
	}
	before, _ := m.cfg.Host.LocalStatus(s.ID) // Consent returns the same error
	err = m.cfg.Host.Consent(s)
	if problem, ok := errors.AsType[hosting.Problem](err); ok {
		return i18n.Conflict("cannot-host", "program.problem."+string(problem), "free", settingtext.FormatMiB(before.FreeMemoryMiB))
	} else if err == nil && before.Allowed != hosting.LimitsOf(s) {
		m.logEvent(ctx, "hosting-allowed", keeper, map[string]string{"service": name, "house": m.placeOf(before.Box).house})
	}
	return err
}

// Withdraw records that the keeper of this box does not allow a service to run on it.
func (m *Manager) Withdraw(ctx context.Context, keeper ident.AccountID, name string) error {
	s, err := m.hostedByName(name)
	if err != nil {
		return err
	}
	before, _ := m.cfg.Host.LocalStatus(s.ID) // Withdraw returns the same error
	if err = m.cfg.Host.Withdraw(s.ID); err == nil && before.Allowed != (hosting.Limits{}) {
		m.logEvent(ctx, "hosting-withdrawn", keeper, map[string]string{"service": name, "house": m.placeOf(before.Box).house})
	}
	return err
}
