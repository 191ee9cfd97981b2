package service

import (
	"cmp"
	"context"
	"time"

	"redhen/appliance/feature/services/preset"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// ErrNoRoom means that this box's disk cannot take the temporary file for a download of a snapshot.
var ErrNoRoom = i18n.Conflict("no-room", "program.error.no-room")

// ProgramSettings holds settings for the program of a hosted service. A missing field leaves its
// setting as it is. At installation it takes the value from the preset or the image.
type ProgramSettings struct {
	// Image is a reference such as gitea/gitea:1.22. With an archive, it is only shown to people.
	Image string `json:"image,omitempty"`
	// RegistryLogin and RegistryPassword are sent to the image's registry, and are not stored.
	RegistryLogin    string `json:"registry_login,omitempty"`
	RegistryPassword string `json:"registry_password,omitempty"`

	Port    int      `json:"port,omitempty"`   // on which the program serves HTTP
	Volumes []string `json:"volumes,omitzero"` // the folders whose contents are saved
	// AddVolumes are further data folders, as PATH or CONTAINER:PATH.
	AddVolumes []string `json:"add_volumes,omitempty"`
	MemoryMiB  int      `json:"memory_mib,omitempty"`
	DiskMiB    int      `json:"disk_mib,omitempty"` // for the volumes
	Args       []string `json:"args,omitzero"`      // replaces the image's command; empty restores it

	// Entrypoint replaces the image's entry point and command. A single empty string only removes the
	// entry point, and an empty list restores it.
	Entrypoint []string `json:"entrypoint,omitzero"`
	// User is NAME or UID, optionally with :GROUP or :GID. An empty string restores the image's.
	User *string `json:"user,omitempty"`

	Env       map[string]string `json:"env,omitempty"`        // variables to set
	SecretEnv map[string]string `json:"secret_env,omitempty"` // variables to set, which are never shown
	UnsetEnv  []string          `json:"unset_env,omitempty"`  // variables to remove

	// CanCrossArchitectures lets the data move between boxes with different processors.
	CanCrossArchitectures *bool `json:"cross_architectures,omitempty"`
	SkipsHealthCheck      *bool `json:"skip_health_check,omitempty"`
	IsStopped             *bool `json:"stopped,omitempty"`
}

// ProgramOverview describes the program of a hosted service. Its sentences are translated.
type ProgramOverview struct {
	Image     string            `json:"image"`
	Digest    string            `json:"digest"`
	Preset    string            `json:"preset,omitempty"`
	Port      int               `json:"port"`
	Volumes   []string          `json:"volumes"`
	MemoryMiB int               `json:"memory_mib"`
	DiskMiB   int               `json:"disk_mib"`
	Args      []string          `json:"args,omitempty"`
	Env       map[string]string `json:"env,omitempty"`
	SecretEnv []string          `json:"secret_env,omitempty"` // only the names

	Entrypoint []string `json:"entrypoint,omitempty"`
	User       string   `json:"user,omitempty"`
	// Containers is set if the program has several, or mounts more than Volumes. The first one serves
	// HTTP, and is the one that the fields above describe.
	Containers []ContainerOverview `json:"containers,omitempty"`

	IsStopped bool          `json:"stopped"`
	IsRunning bool          `json:"running"` // a reachable box runs it, and its port accepts connections
	Status    string        `json:"status"`  // where it runs and when it was saved, or why it does not run
	Warnings  []string      `json:"warnings,omitempty"`
	Boxes     []BoxOverview `json:"boxes"`
	// UnsavedFolders are folders with files that the program loses when it restarts.
	UnsavedFolders []UnsavedFolder `json:"unsaved_folders,omitempty"`
	// IsUpdatePending says that the old version still runs, because the new image is not ready.
	IsUpdatePending bool `json:"update_pending,omitempty"`

	// HasSecretsFromBeforeSplit says that the circle has split since the client secret was last replaced.
	HasSecretsFromBeforeSplit bool `json:"secrets_from_before_split,omitempty"`
}

// BoxOverview says what one box does for a hosted service.
type BoxOverview struct {
	Box   string `json:"box"`
	House string `json:"house"`
	// State is not-allowed, declined, blocked, stopped, preparing, ready, starting, running, failed or
	// offline.
	State   string `json:"state"`
	Problem string `json:"problem,omitempty"` // a code, such as memory or architecture
	Status  string `json:"status"`            // the state and the problem in sentences
	Detail  string `json:"detail,omitempty"`  // the technical cause of the problem, in English
	// NeedsConsent says that the managers ask for higher limits than the keeper has allowed.
	NeedsConsent bool `json:"needs_consent,omitempty"`
}

// IsAllowed reports whether the keeper has allowed the service on the box.
func (b BoxOverview) IsAllowed() bool {
	return b.State != "not-allowed" && b.State != "declined" && b.State != "offline"
}

// IsUnanswered reports whether the keeper has neither allowed nor declined the service.
func (b BoxOverview) IsUnanswered() bool { return b.State == "not-allowed" }

// CanBeAllowed reports whether the box could host the service as asked, if its keeper agreed.
func (b BoxOverview) CanBeAllowed() bool { return b.NeedsConsent || !b.IsAllowed() && b.Problem == "" }

// AwaitsAnswer is like CanBeAllowed, but false if the keeper has declined or the box is offline.
func (b BoxOverview) AwaitsAnswer() bool {
	return b.NeedsConsent || b.State == "not-allowed" && b.Problem == ""
}

// HostingOverview is what the keeper of a box sees of a hosted service.
type HostingOverview struct {
	Name      string   `json:"name"`
	Image     string   `json:"image"`
	Managers  []string `json:"managers"` // login names
	MemoryMiB int      `json:"memory_mib"`
	DiskMiB   int      `json:"disk_mib"`
	BoxOverview

	// Containers is as in [ProgramOverview].
	Containers []ContainerOverview `json:"containers,omitempty"`

	ManagerIDs []ident.AccountID `json:"-"`
}

// Snapshot describes a saved state of a hosted service's data.
type Snapshot struct {
	ID    string    `json:"id"`
	Time  time.Time `json:"time"`
	Image string    `json:"image"` // with which it was saved
	// IsLastOfSettings marks the last snapshot before an update, or before another change of settings.
	IsLastOfSettings bool `json:"last_of_settings,omitempty"`
	// NextChange names that change: "update", "going-back", "settings", or "data" for an upload.
	NextChange string `json:"next_change,omitempty"`
	// IsSetAside marks data that was written while the service also ran in another house.
	IsSetAside bool `json:"set_aside,omitempty"`
	// CanGoBack is false for data that a merge has set aside, which can only be downloaded.
	CanGoBack bool `json:"can_go_back"`

	// The remaining fields are set only in the answer to a request that names this snapshot.

	// ChangedSecrets names the secrets that going back gives their values of that time.
	ChangedSecrets []string `json:"changed_secrets,omitempty"`
	// LostSecrets names those whose values of that time are not stored, and that keep their latest ones.
	LostSecrets []string `json:"lost_secrets,omitempty"`
	// MayRestoreStolenSecrets says that a box that was stolen or has split off may have the values of
	// ChangedSecrets.
	MayRestoreStolenSecrets bool `json:"may_restore_stolen_secrets,omitempty"`
}

// Output is what a program or a command in its container has printed.
type Output struct {
	Box      string `json:"box"`
	House    string `json:"house"`
	Text     string `json:"text"`
	IsCut    bool   `json:"cut,omitempty"` // the beginning is missing
	ExitCode int    `json:"exit_code"`     // of a command
}

// CheckInstall returns the error with which the installation of a program under a name would be
// refused, whatever the program. The name is new, or that of a service that the user manages.
func (r Registry) CheckInstall(user ident.AccountID, name string, c Change) error {
	err := cmp.Or(r.sites.CheckFormatLevel(circlestate.ProgramMinFormatLevel), c.apply(&circlestate.Site{Service: &circlestate.Service{}}))
	s, lookupErr := r.Lookup(user, name)
	if err != nil || lookupErr != nil {
		return cmp.Or(err, r.checkNewName(user, name))
	}
	if runners, err := r.Runners(s); err != nil || len(runners) > 0 {
		return cmp.Or(err, invalidInput("hosted-has-runners"))
	}
	return nil
}

// Discard deletes a service at once and frees its name, unless it has a program or a runner. It is
// for a service that was created for an installation that has failed.
func (r Registry) Discard(ctx context.Context, user ident.AccountID, s Service) error {
	if now, err := r.Lookup(user, s.Name); err != nil || now.ID != s.ID || now.IsHosted() {
		return err
	}
	if err := r.CheckInstall(user, s.Name, Change{}); err != nil {
		return err
	}
	if err := r.Remove(ctx, user, s.Name); err != nil {
		return err
	}
	removed, err := r.sites.LookupSpace(user, s.Name, circlestate.PermissionManage)
	if err != nil {
		return err
	}
	if removed.Program() != nil { // the installation took effect after all, or another one did
		return r.Restore(ctx, user, s.Name)
	}
	return r.sites.CommitCommand(ctx, circlestate.Command{PurgeSpace: &circlestate.PurgeSpace{Space: removed.ID, IfVersion: removed.ModifiedAtIndex}})
}

// PresetRedirectURIs returns the addresses to which the login of a preset returns. They follow the
// service's host names, so they need no registration.
func PresetRedirectURIs(s Service, domain string, originForHost func(string) string) (uris []string) {
	p, ok := preset.ByName(cmp.Or(s.Program, &circlestate.Program{}).Preset)
	if !ok || domain == "" {
		return nil
	}
	for _, host := range append([]string{s.Name + "." + domain}, s.CustomDomains...) {
		uris = append(uris, originForHost(host)+p.CallbackPath)
	}
	return uris
}

// CheckProgram returns the error with which [Registry.SetProgram] would refuse the settings.
func CheckProgram(p circlestate.Program) error {
	p = p.Clone()
	p.Volumes = cleanVolumes(p.Volumes)
	takeSecrets(&p)
	return explainProgramError(p.Check())
}
