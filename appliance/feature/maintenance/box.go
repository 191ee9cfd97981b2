package maintenance

import (
	"cmp"
	"context"
	"errors"
	"mime/multipart"
	"net/http"
	"slices"
	"time"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/page/section"
	"redhen/appliance/health/facts"
	"redhen/appliance/health/status"
	"redhen/appliance/system/update"
	"redhen/raftnode/fsm/circlestate"
)

// maintenanceBody is the template data of the page on which a keeper maintains a box.
type maintenanceBody struct {
	page.BoxNames
	FailedForm              string // name of the form on the page that has an error
	CorruptJournalsText     string // describes the corrupt logs of writes that no other house has yet; empty if there are none
	OpenSection             string // name of the form, or ID of the folded section, that is shown open
	RunningRelease          string // the running release; empty if this box does not update itself
	Checks                  updateChecks
	UpdateKeys              *updateKeysBody
	UpdateFileName          string         // name of the update file for this kind of box
	ReleasePinned           bool           // the box does not install updates from other boxes
	UpdatesPostponedUntil   string         // date until which updates are postponed; empty if they are not
	OutdatedBoxFaults       []status.Fault // the boxes that keep the circle from using new features
	IsRetiring              bool           // the box is leaving the circle
	IsOnlyBox               bool           // no other box would have this box's files
	RetireWarning           string         // says whose files only one house would have without this box
	Succession              []page.Part    // what the keeper should pass on before the box leaves
	SuspectedSameHouseBoxes []facts.Box
}

func (p *Pages) handleMaintenancePage(q *page.Request) error {
	return p.renderMaintenancePage(q, q.NewForm(), "")
}

func (p *Pages) renderMaintenancePage(q *page.Request, f *page.Form, failedForm string) error {
	r, err := p.StatusReporter.Report(q.R.Context())
	if err != nil {
		return err
	}
	body := maintenanceBody{
		BoxNames:      q.LocalBoxNames(),
		FailedForm:    failedForm,
		OpenSection:   cmp.Or(failedForm, section.Requested(q)),
		UpdateKeys:    p.listUpdateKeys(q),
		RetireWarning: r.DescribeLeaveRisk(q.Translator),
		Succession:    section.Succession(q, q.UserSession.Account),
	}
	corrupt, err := page.Get(q, GetCorruptJournals)
	if err != nil {
		return err
	}
	body.CorruptJournalsText = corrupt.Message
	for _, fault := range r.Faults {
		if fault.Code == status.CodeBoxOutdated {
			body.OutdatedBoxFaults = append(body.OutdatedBoxFaults, fault)
		}
	}
	if p.Updater != nil {
		u, err := page.Get(q, boxapi.GetUpdateStatus)
		if err != nil {
			return err
		}
		body.RunningRelease, body.ReleasePinned, body.UpdateFileName = u.Release, u.IsReleasePinned, p.Updater.RunningRelease().Board.ReleaseFileName(".update")
		body.Checks = newUpdateChecks(q, u)
		if u.PostponedUntil.After(q.Now()) {
			body.UpdatesPostponedUntil = q.Translator.FormatDate(u.PostponedUntil.In(q.Now().Location()))
		}
	}
	if body.SuspectedSameHouseBoxes, err = p.StatusReporter.SuspectedSameHouseBoxes(q.R.Context()); err != nil {
		return err
	}
	progress, _ := p.retireJob.Snapshot()
	body.IsRetiring, body.IsOnlyBox = progress.Running, p.Membership.IsOnlyMember()
	return q.Render("care", page.Page{Title: q.Translate("maintenance.title"), ActiveTab: "more", Form: f, Body: body})
}

// handleDiscardCorruptJournals deletes the box's corrupt journals. A journal is a local log of
// writes that no other house has yet. The keeper must confirm with their password.
func (p *Pages) handleDiscardCorruptJournals(q *page.Request, f *page.Form) error {
	rerender := func(f *page.Form) error { return p.renderMaintenancePage(q, f, "unsent") }
	if ok, err := confirmPassword(q, f, "unsent-password", rerender); !ok {
		return err
	}
	if err := page.Run(q, DiscardCorruptJournals, api.None{}); err != nil {
		return err
	}
	return q.RedirectWithMessage("/box/care", q.Translate("unsent.done", "box", q.LocalBoxNames().Box))
}

// handleConfirmNearbyBoxIsElsewhere records that a box which appears to be in this house is actually in
// another one.
func (p *Pages) handleConfirmNearbyBoxIsElsewhere(q *page.Request, f *page.Form) error {
	near, err := p.StatusReporter.SuspectedSameHouseBoxes(q.R.Context())
	if err != nil {
		return err
	}
	for _, b := range near {
		if string(b.ID) != f.Get("which") {
			continue
		}
		err := p.Circle.UpdateBoxSettings(q.R.Context(), q.UserSession.Account, func(s *circlestate.BoxSettings) {
			s.NearbyBoxesInOtherHouses = append(slices.Clone(s.NearbyBoxesInOtherHouses), b.ID)
		})
		if err != nil {
			return err
		}
		return q.RedirectWithMessage("/box/care", q.Translate("same-house.done", "box", b.Name))
	}
	q.Redirect("/box/care")
	return nil
}

// updateInstallTimeout limits the time to receive an update and write it.
const updateInstallTimeout = 30 * time.Minute

// handleUploadUpdate installs an uploaded update, or first asks the keeper. The box restarts once
// the update is in place.
func (p *Pages) handleUploadUpdate(q *page.Request) error {
	part, err := updateFilePart(q)
	if err != nil {
		f := q.NewForm()
		f.FieldErrors["update"] = q.Translate("required.files")
		return p.renderMaintenancePage(q, f, "update")
	}
	ctx, cancel := context.WithTimeout(q.R.Context(), updateInstallTimeout)
	defer cancel()
	preview, file, err := p.Updater.Preview(part)
	if err != nil {
		return p.renderRefusedUpload(q, err)
	}
	if needsNotesPage(q, preview) {
		return p.stageUpdate(ctx, q, preview, file)
	}
	release, err := p.Updater.Install(ctx, file)
	if err != nil {
		return p.renderRefusedUpload(q, err)
	}
	return p.renderUpdateInstalled(q, release)
}

// handleFetchUpdate downloads and installs an update from a URL, or first asks the keeper. It
// continues if the client disconnects, for example because the phone goes to sleep.
func (p *Pages) handleFetchUpdate(q *page.Request, f *page.Form) error {
	if !f.Require("update-from") {
		return p.renderMaintenancePage(q, f, "update-from")
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(q.R.Context()), updateInstallTimeout)
	defer cancel()
	address := f.Get("update-from")
	if p.Updater != nil { // otherwise the operation says why the box takes no updates
		preview, err := p.Updater.PreviewURL(ctx, address)
		if err != nil {
			q.Logger.Warn("update refused", "err", err)
			f.FieldErrors["update-from"] = update.DescribeError(q.Translator, err)
			return p.renderMaintenancePage(q, f, "update-from")
		}
		if needsNotesPage(q, preview) {
			return renderUpdateNotes(q, updateNotesBody{Preview: preview, URL: address})
		}
	}
	u, err := boxapi.RequestUpdate.Do(ctx, q.Operations, q.Caller(), boxapi.UpdateRequest{FromURL: address})
	if err != nil {
		f.FieldErrors["update-from"] = q.ErrorMessage(err)
		return p.renderMaintenancePage(q, f, "update-from")
	}
	return p.renderUpdateInstalled(q, u.Installed)
}

// updatePostponeHours is how long the "later" choice postpones updates.
const updatePostponeHours = 7 * 24

// handleSetUpdatePolicy sets whether the box installs the releases that other boxes have, postpones
// them, or stays on its current release.
func (p *Pages) handleSetUpdatePolicy(q *page.Request, f *page.Form) error {
	choice, hours := f.Get("when"), 0
	if choice == "later" {
		hours = updatePostponeHours
	} else if choice != "never" {
		choice = "now"
	}
	if err := page.Run(q, boxapi.RequestUpdate, boxapi.UpdateRequest{PinRelease: new(choice == "never"), PostponeHours: &hours}); err != nil {
		return err
	}
	return q.RedirectWithMessage("/box/care", q.Translate("update.said."+choice, "box", q.LocalBoxNames().Box))
}

// updateFilePart returns the first file in the "update" field of a multipart request.
func updateFilePart(q *page.Request) (*multipart.Part, error) {
	q.R.Body = http.MaxBytesReader(q.W, q.R.Body, update.MaxUpdateFileSize+page.MaxFormBytes)
	mr, err := q.R.MultipartReader()
	if err != nil {
		return nil, err
	}
	for {
		part, err := mr.NextPart()
		if err != nil {
			return nil, err
		}
		if part.FormName() == "update" && part.FileName() != "" {
			return part, nil
		}
	}
}

// retireState is the state of the background job that takes the box out of its circle.
type retireState struct {
	RetireProgress
	HasProgress bool // the job has reported progress at least once
}

// retireBody is the template data of the page of a box that is leaving its circle or has left.
type retireBody struct {
	page.JobState[retireState]
	BoxName   string
	ErrorText string // why the box could not leave its circle

	Form                *page.Form // the factory reset form
	ResetNeedsSetupCode bool
}

func (p *Pages) currentRetireBody(q *page.Request) (b retireBody, changed <-chan struct{}) {
	b.JobState, changed = p.retireJob.Snapshot()
	if b.BoxName = q.LocalBoxNames().Box; b.Err != nil {
		b.ErrorText = q.ErrorMessage(b.Err)
		if errors.Is(b.Err, context.Canceled) {
			b.ErrorText = q.Translate("retire.stopped")
		}
	}
	b.Form, b.ResetNeedsSetupCode = q.NewForm(), p.ClaimGuard.NeedsCode(q.R.Context())
	return b, changed
}

// handleRetirePage shows the progress of the box in leaving its circle. Once the box has left, the
// page needs no login, because the box then has no accounts.
func (p *Pages) handleRetirePage(q *page.Request) error {
	if p.Membership.HasRetired() {
		return p.renderRetiredPage(q, q.NewForm())
	}
	b, _ := p.currentRetireBody(q)
	switch {
	case !q.IsKeeperOfThisBox():
		return q.RenderNotYourBox()
	case !b.Started:
		q.Redirect("/box/care")
		return nil
	}
	return q.Render("retire", page.Page{Title: q.Translate("retire.title"), ActiveTab: "more", Body: b, AutoUpdates: b.Running})
}

func (p *Pages) handleLiveRetire(q *page.Request) error {
	return q.ServeLiveFragment("retire", "now", func() (any, <-chan struct{}, error) {
		b, changed := p.currentRetireBody(q)
		return b, changed, nil
	})
}

// handleStartRetire starts taking the box out of its circle. The user must be the box's keeper and
// must confirm with the box's name and their password.
func (p *Pages) handleStartRetire(q *page.Request, f *page.Form) error {
	rerender := func(f *page.Form) error { return p.renderMaintenancePage(q, f, "retire") }
	if !f.Require("box-name") {
		return rerender(f)
	}
	keepLast := func(s *retireState, line RetireProgress) { *s = retireState{line, true} }
	if err := page.StartStream(q, Retire, RetireRequest{TypedBoxName: f.Get("box-name")}, &p.retireJob, retireState{}, keepLast); err != nil {
		return q.RenderFormError(f, err, rerender, "box-name", "password")
	}
	q.Redirect("/box/retire")
	return nil
}

// handleCancelRetire cancels retiring, so that the box stays in the circle.
func (p *Pages) handleCancelRetire(q *page.Request) error {
	p.retireJob.Stop()
	if err := page.Run(q, CancelRetire, api.None{}); err != nil {
		return err
	}
	return q.RedirectWithMessage("/box/care", q.Translate("retire.stays", "box", q.LocalBoxNames().Box))
}
