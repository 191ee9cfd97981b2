package hosting

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"time"

	"redhen/appliance/feature/services/objects"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/supervisor"
	"redhen/board/container"
	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

// State is what a box does for a hosted service.
type State string

// The states of a box.
const (
	StateNotAllowed State = "not-allowed" // its keeper has not answered; Problem may say that it could not host
	StateDeclined   State = "declined"    // its keeper has declined or withdrawn; Problem as for StateNotAllowed
	StateBlocked    State = "blocked"     // it has consent, but cannot host because of Problem
	StateStopped    State = "stopped"     // a manager has stopped the service
	StatePreparing  State = "preparing"   // it is unpacking the image or restoring the data
	StateReady      State = "ready"       // it can take over
	StateStarting   State = "starting"    // it holds the lease, and the program does not accept connections
	StateRunning    State = "running"     // the program's port accepted a connection at the last check
	StateFailed     State = "failed"      // the program has ended because of Problem, and will be started again
)

// Problem is a reason why a box cannot host a service, or why a program has ended or is not saved.
type Problem string

// The problems.
const (
	ProblemUnsupported      Problem = "unsupported"       // the box has no container runtime, or hosting is off
	ProblemIsolation        Problem = "isolation"         // a part of the isolation cannot be set up
	ProblemHidden           Problem = "hidden"            // the keeper has turned the service off on this box
	ProblemArchitecture     Problem = "architecture"      // there is no image for the box's processor
	ProblemDataArchitecture Problem = "data-architecture" // the data comes from another kind of processor
	ProblemMemory           Problem = "memory"            // the box has too little memory
	ProblemTooMany          Problem = "too-many"          // the box hosts MaxServices
	ProblemBoxDiskFull      Problem = "box-disk-full"     // the box has no room for the working copy or a snapshot
	ProblemVolumeFull       Problem = "volume-full"       // the data does not fit the service's disk size
	ProblemRestore          Problem = "restore"           // the image or a snapshot cannot be read
	ProblemInBackup         Problem = "in-backup"         // the image or a snapshot is still to come from a backup
	ProblemSettings         Problem = "settings"          // the secrets or the public name cannot be read

	ProblemFolderTooLarge Problem = "folder-too-large" // the files for a new data folder do not fit the disk size

	ProblemCannotStart Problem = "cannot-start" // for example, the executable or the user is missing
	ProblemExited      Problem = "exited"
	ProblemOutOfMemory Problem = "out-of-memory"
	ProblemHung        Problem = "hung"

	ProblemQuota    Problem = "quota"     // the circle has no room for snapshots
	ProblemNotSaved Problem = "not-saved" // snapshots fail for another reason, such as unreachable houses
)

// Error returns the code of the problem.
func (p Problem) Error() string { return string(p) }

// problemOf returns the problem that an error stands for, or fallback.
func problemOf(err error, fallback Problem) Problem {
	if exit, ok := errors.AsType[*container.ExitError](err); ok && exit.IsOutOfMemory {
		return ProblemOutOfMemory
	}
	for _, c := range []struct {
		problem Problem
		causes  []error
	}{
		{ProblemUnsupported, []error{container.ErrUnsupported}},
		{ProblemBoxDiskFull, []error{container.ErrBoxDiskFull}},
		{ProblemVolumeFull, []error{container.ErrDiskFull}},
		{ProblemIsolation, []error{container.ErrNoIsolation, container.ErrNoLimits, container.ErrNoFirewall, container.ErrNoDisk}},
		{ProblemCannotStart, []error{container.ErrCannotStart, container.ErrUnknownUser}},
		{ProblemHung, []error{supervisor.ErrHung}},
		{ProblemInBackup, []error{objects.ErrInBackup, chunk.ErrArchiveUnavailable}},
		{ProblemQuota, []error{objects.ErrFull}},
	} {
		if slices.ContainsFunc(c.causes, func(cause error) bool { return errors.Is(err, cause) }) {
			return c.problem
		}
	}
	if p, ok := errors.AsType[Problem](err); ok {
		return p
	}
	if errors.Is(err, syscall.ENOSPC) && fallback == ProblemNotSaved { // the spool is on the box's disk
		return ProblemBoxDiskFull
	} else if errors.Is(err, syscall.ENOSPC) {
		return ProblemVolumeFull
	}
	return fallback
}

// BoxStatus describes a hosted service at one box.
type BoxStatus struct {
	Box     ident.BoxID `json:"box"`
	State   State       `json:"state"`
	Problem Problem     `json:"problem,omitempty"`
	Detail  string      `json:"detail,omitempty"` // the technical cause of Problem, in English

	Architecture  string `json:"architecture"`
	FreeMemoryMiB int    `json:"free_memory_mib"` // the most that this service could get
	// Allowed holds the limits under which the program runs at this box. NeedsConsent says that the
	// managers ask for higher ones.
	Allowed      Limits `json:"allowed,omitzero"`
	NeedsConsent bool   `json:"needs_consent,omitempty"`

	// IsUpdatePending says that the box still runs the old version, because the new image is not
	// unpacked yet. UpdateProblem is set once an attempt to unpack it has failed.
	IsUpdatePending bool    `json:"update_pending,omitempty"`
	UpdateProblem   Problem `json:"update_problem,omitempty"`

	// StartedAt is when the program last started at this box, by its clock. The next fields describe the
	// files of that run, which stay at the box until the program starts there again.
	StartedAt time.Time `json:"started_at,omitzero"`
	// HasFilesForFolders says that the box has yet to fill the data folders that were added since.
	HasFilesForFolders bool            `json:"has_files_for_folders,omitempty"`
	UnsavedFolders     []UnsavedFolder `json:"unsaved_folders,omitempty"`
	// RemovedFolders names the saved folders that have files, although the program no longer uses them.
	RemovedFolders []string `json:"removed_folders,omitempty"`
	// IsFailing says that the program has failed with its present settings, and has not worked since.
	IsFailing bool `json:"failing,omitempty"`
	// FailingContainers names the containers that keep failing at this box, that have failed and stay
	// stopped, or that do not become healthy. A container that has exited with 0 has not failed, unless it
	// is the main one.
	FailingContainers []string `json:"failing_containers,omitempty"`

	// The remaining fields are set while the box runs the program, or cannot save its last changes.

	// OtherPorts are the ports on which the program listens, if it does not listen on its own.
	OtherPorts []int             `json:"other_ports,omitempty"`
	Containers []ContainerStatus `json:"containers,omitempty"`

	// SavedAgo is the age of the newest state of the volumes that the circle is known to have.
	SavedAgo    time.Duration `json:"saved_ago,omitempty"`
	SaveProblem Problem       `json:"save_problem,omitempty"` // why the last snapshot failed
	UsedBytes   int64         `json:"used_bytes,omitempty"`
	IsDiskFull  bool          `json:"disk_full,omitempty"`
	// BytesOutsideVolumes is the size of what the program has written outside its volumes. It is lost
	// when the program stops.
	BytesOutsideVolumes int64 `json:"bytes_outside_volumes,omitempty"`
}

func (s *BoxStatus) setProblem(state State, err error, fallback Problem) {
	s.State, s.Problem, s.Detail = state, problemOf(err, fallback), strings.ToValidUTF8(fmt.Sprintf("%.300s", err), "?")
}

// Statuses returns the status of a service at each box that answers in time, this box first. For a
// service that does not exist yet, it tells which boxes could host one.
func (h *Host) Statuses(ctx context.Context, id ident.ShardID) []BoxStatus {
	return askAll(ctx, h, statusCall, id, h.localStatus)
}

// LocalStatus returns the status of a service at this box.
func (h *Host) LocalStatus(id ident.ShardID) (BoxStatus, error) {
	return h.localStatus(context.Background(), id)
}

func (h *Host) localStatus(_ context.Context, id ident.ShardID) (BoxStatus, error) {
	targets, freeMiB, err := h.targets()
	t, isAllowed := targets[id]
	status := BoxStatus{State: StatePreparing}
	switch w := h.worker(id); {
	case !isAllowed:
		services, _ := h.cfg.Registry.List() // targets has returned the same error
		if i := slices.IndexFunc(services, func(s service.Service) bool { return s.ID == id && s.IsHosted() }); i >= 0 {
			t.Service, t.MemoryMiB = services[i], services[i].Program.MemoryMiB
		}
		status = BoxStatus{State: StateNotAllowed, Problem: h.obstacle(t.Service, t.MemoryMiB, freeMiB)}
		if slices.Contains(h.currentConsents(), consent{Service: id, Keeper: h.cfg.Keeper(), IsDeclined: true}) {
			status.State = StateDeclined
		}
	case t.problem != "":
		status = BoxStatus{State: StateBlocked, Problem: t.problem}
	case w != nil && w.task == nil:
		status = w.currentStatus()
	case t.Service.Program.IsStopped:
		status.State = StateStopped
		if w != nil && w.hasChangesToSave() {
			status.SaveProblem = w.saveProblem()
		}
	}
	if isAllowed {
		status.Allowed, status.NeedsConsent = t.Limits, t.Limits != LimitsOf(t.Service)
	}
	if isAllowed && t.problem == "" {
		freeMiB += t.MemoryMiB
		h.describeLastRun(&status, t)
	}
	if h.worker(id) == nil && h.cfg.runFile(id).exists() {
		status.SaveProblem = status.Problem // the last run has not saved, and cannot continue
	}
	if status.Problem == ProblemIsolation && status.Detail == "" {
		status.Detail = cmp.Or(h.cfg.Machine.Runtime.Check(), error(ProblemIsolation)).Error()
	}
	status.Box, status.Architecture, status.FreeMemoryMiB = h.cfg.Box, h.cfg.Machine.Architecture, freeMiB
	return status, err
}

// HasUnsavedData reports whether the last snapshot of a program at this box has failed. It leaves out
// removed services, because no fault would tell the keeper why updates wait.
func (h *Host) HasUnsavedData() bool {
	h.mu.Lock()
	workers := slices.Collect(maps.Values(h.workers))
	h.mu.Unlock()
	return slices.ContainsFunc(workers, func(w *worker) bool { return w.hasFailedToSave() && h.isHosted(w.id) })
}

// HasBlockedChanges reports whether this box may have unsaved changes of a service that it is allowed
// to host but cannot, for example for lack of memory. Like a worker, it allows MaxUnsavedTime after
// the box has started.
func (h *Host) HasBlockedChanges(id ident.ShardID) bool {
	if time.Since(h.started) < MaxUnsavedTime {
		return false
	}
	if h.worker(id) != nil || !h.cfg.runFile(id).exists() { // a worker reports its own changes
		return false
	}
	targets, _, _ := h.targets() // without the list of services, there is no fault either
	return targets[id].problem != ""
}

func (w *worker) hasFailedToSave() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.isUnsaved
}

// hasChangesToSave reports whether the worker's task is to save changes, and those are still there.
func (w *worker) hasChangesToSave() bool { return w.task.isSaving() && w.runs.exists() }

// isSaveOverdue reports whether changes have been unsaved for MaxUnsavedTime.
func (w *worker) isSaveOverdue() bool {
	if w.hasChangesToSave() && time.Since(w.started) >= MaxUnsavedTime { // it may not even get to try
		return true
	}
	return w.currentStatus().SavedAgo >= MaxUnsavedTime
}

// saveProblem returns what holds up a worker whose task is to save changes, or "".
func (w *worker) saveProblem() Problem {
	status := w.currentStatus()
	problem := cmp.Or(status.SaveProblem, status.Problem)
	if problem == "" && w.isSaveOverdue() {
		return ProblemNotSaved
	}
	return problem
}

// isHosted reports whether a service has a program and is not removed.
func (h *Host) isHosted(id ident.ShardID) bool {
	services, _ := h.cfg.Registry.List() // without the list, there is no fault either
	return slices.ContainsFunc(services, func(s service.Service) bool { return s.ID == id && s.IsHosted() && s.DeletedAt.IsZero() })
}

func (h *Host) worker(id ident.ShardID) *worker {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.workers[id]
}
