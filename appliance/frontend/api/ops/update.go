package ops

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/i18n"
	"redhen/appliance/system/update"
	"redhen/images/layout"
	"redhen/raftnode/fsm/circlestate"
)

// Updates installs releases on this box.
type Updates struct {
	Circle    *circle.Circle
	Installer UpdateInstaller // nil if the box takes no updates
	Logger    *slog.Logger
}

// Operations returns the operations of this family.
func (s Updates) Operations() []Operation {
	return []Operation{
		Bind(boxapi.GetUpdateStatus, s.status),
		Bind(boxapi.RequestUpdate, s.request),
		BindRaw(boxapi.InstallUpdate, s.install),
	}
}

// UpdateInstaller installs releases on this box. [update.Updater] implements it.
type UpdateInstaller interface {
	RunningRelease() layout.ReleaseInfo
	OnTrial() (bool, error)
	InstallFromURL(ctx context.Context, address string) (layout.ReleaseInfo, error)
	PostponeAutoUpdates(until time.Time) error
	PostponedUntil() time.Time
	IndexURL() string
	Check(ctx context.Context) error
	CheckState() update.CheckState
	SetCheckPolicy(isDaily, isUnattended *bool) error
	InstallLatest(ctx context.Context) (layout.ReleaseInfo, error)
	UploadHandler(allowed func(http.ResponseWriter, *http.Request) bool) http.Handler
}

var _ UpdateInstaller = (*update.Updater)(nil)

// maxPostponeHours is the longest time for which updates can be postponed, in hours.
const maxPostponeHours = 90 * 24

var errUpdatesDisabled = i18n.Refusal(boxapi.CodeUpdate, "install.disabled")

func (s Updates) status(_ context.Context, by api.Caller, _ api.None) (boxapi.UpdateStatus, error) {
	if s.Installer == nil {
		return boxapi.UpdateStatus{}, errUpdatesDisabled
	}
	u := boxapi.UpdateStatus{Release: s.Installer.RunningRelease().ReleaseName, ReleaseNumber: s.Installer.RunningRelease().ReleaseNumber, PostponedUntil: s.Installer.PostponedUntil()}
	u.IndexURL, u.IsYearOld = s.Installer.IndexURL(), update.IsYearOld(s.Installer.RunningRelease(), time.Now())
	if c := s.Installer.CheckState(); u.IndexURL != "" {
		u.ChecksDaily, u.IsUnattended, u.CheckedAt, u.AvailableRelease = !c.IsDisabled, c.IsUnattended, c.CheckedAt, c.Available(time.Now())
		if u.AvailableRelease != "" {
			u.AvailableNotes = c.LatestNotes
		}
		if key := cmp.Or(c.ProblemMessageKey, c.InstallMessageKey); key != "" {
			u.Problem = by.Translator.Translate(key)
		}
	}
	var err error
	if u.IsReleaseOnTrial, err = s.Installer.OnTrial(); err != nil {
		return boxapi.UpdateStatus{}, err
	}
	if s.Circle.IsClaimed() {
		settings, err := s.Circle.BoxSettings()
		if err != nil {
			return boxapi.UpdateStatus{}, err
		}
		u.IsReleasePinned = settings.NoAutoUpdate
	}
	return u, nil
}

func (s Updates) request(ctx context.Context, by api.Caller, in boxapi.UpdateRequest) (u boxapi.UpdateStatus, err error) {
	if s.Installer != nil && s.Installer.IndexURL() != "" {
		in = resolveUpdatePolicy(in)
	}
	switch {
	case s.Installer == nil:
		return u, errUpdatesDisabled
	case in.PostponeHours != nil && (*in.PostponeHours < 0 || *in.PostponeHours > maxPostponeHours):
		return u, i18n.Refusal(api.CodeBadRequest, "install.postpone-limit")
	case (in.CheckDaily != nil || in.Unattended != nil) && s.Installer.IndexURL() == "":
		return u, i18n.Refusal(boxapi.CodeUpdate, update.MessageKey(update.ErrNoIndexURL))
	case in.PinRelease != nil && !s.Circle.IsClaimed():
		return u, circle.ErrNoCircle
	case in.PinRelease != nil:
		err = s.Circle.UpdateBoxSettings(ctx, by.Account, func(w *circlestate.BoxSettings) { w.NoAutoUpdate = *in.PinRelease })
	}
	if err == nil && in.PostponeHours != nil {
		err = s.Installer.PostponeAutoUpdates(time.Now().Add(time.Duration(*in.PostponeHours) * time.Hour))
	}
	if err == nil && (in.CheckDaily != nil || in.Unattended != nil) {
		err = s.Installer.SetCheckPolicy(in.CheckDaily, in.Unattended)
	}
	if err != nil {
		return u, err
	}
	var installed layout.ReleaseInfo
	switch {
	case in.FromURL != "":
		installed, err = s.Installer.InstallFromURL(ctx, in.FromURL)
	case in.InstallLatest:
		installed, err = s.Installer.InstallLatest(ctx)
	case in.CheckNow:
		err = s.Installer.Check(ctx)
	}
	if err != nil {
		s.Logger.Warn("update refused", "err", err)
		return u, i18n.Refusal(boxapi.CodeUpdate, update.MessageKey(err))
	}
	u, err = s.status(ctx, by, api.None{})
	u.Installed = installed
	return u, err
}

// resolveUpdatePolicy keeps a box from being both pinned and set to install unattended: choosing
// one ends the other.
func resolveUpdatePolicy(in boxapi.UpdateRequest) boxapi.UpdateRequest {
	if in.PinRelease != nil && *in.PinRelease {
		in.Unattended = new(false)
	} else if in.Unattended != nil && *in.Unattended {
		in.PinRelease = new(false)
	}
	return in
}

func (s Updates) install(context.Context, api.Caller, boxapi.UpdateFile) (http.Handler, error) {
	if s.Installer == nil {
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, errUpdatesDisabled.Error(), http.StatusUnprocessableEntity)
		}), nil
	}
	return s.Installer.UploadHandler(func(http.ResponseWriter, *http.Request) bool { return true }), nil
}
