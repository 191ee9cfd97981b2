package maintenanceui

import (
	"context"
	"errors"
	"io"
	"mime/multipart"
	"net/http"
	"slices"
	"strings"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/facts"
	"redhen/appliance/health/status"
	"redhen/appliance/system/update"
	"redhen/provision/bootconfig"
	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/maintenance/scrub"
)

// maintenanceBody is the template data of the page on which a keeper maintains a box.
type maintenanceBody struct {
	page.BoxNames
	FailedForm              string // name of the form on the page that has an error
	CorruptJournalsText     string // describes the corrupt logs of writes that no other house has yet; empty if there are none
	ScrubProgress           scrubProgress
	RunningRelease          string         // the running release; empty if this box does not update itself
	UpdateFileName          string         // name of the update file for this kind of box
	ReleasePinned           bool           // the box does not install updates from other boxes
	UpdatesPostponedUntil   string         // date until which updates are postponed; empty if they are not
	OutdatedBoxFaults       []status.Fault // the boxes that keep the circle from using new features
	DiscoveryStatus         status.DiscoveryStatus
	Directories             bootconfig.Directories
	DirectoryCheck          directoryCheck
	CircleID                string // the circle's ID, which the keeper passes to "redhen relay --allow" on a rented server
	RentedRelaysText        string // the relay servers outside the circle that are in use, one per line
	IsRetiring              bool   // the box is leaving the circle
	IsOnlyBox               bool   // no other box would have this box's files
	RetireWarning           string // says whose files only one house would have without this box
	SuspectedSameHouseBoxes []facts.Box
}

// scrubProgress is the template data of the page section about scrubbing, in which the box reads
// and verifies all its data.
type scrubProgress struct {
	page.JobState[scrub.Status]
	LastResult string // result of the last scrub; empty if there was none
	Percent    int
	ErrorText  string // why the scrub failed
}

func (p *Pages) handleMaintenancePage(q *page.Request) error {
	return p.renderMaintenancePage(q, q.NewForm(), "")
}

func (p *Pages) renderMaintenancePage(q *page.Request, f *page.Form, failedForm string) error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	r, err := p.StatusReporter.Report(q.R.Context())
	if err != nil {
		return err
	}
	body := maintenanceBody{BoxNames: q.LocalBoxNames(), FailedForm: failedForm, RetireWarning: r.DescribeLeaveRisk(q.Translator), DiscoveryStatus: r.Discovery, CircleID: r.CircleID, RentedRelaysText: formatRentedRelays(p.ExternalPeerConfig.RentedRelays())}
	body.Directories = p.ExternalPeerConfig.DirectorySettings()
	body.DirectoryCheck, _ = p.currentDirectoryCheck(q)
	if corrupt := p.Scrubber.QuarantinedJournals(); len(corrupt) > 0 {
		body.CorruptJournalsText = status.DescribeQuarantined(q.Translator, corrupt, func(id ident.ShardID) bool {
			return slices.ContainsFunc(r.Spaces, func(s status.Space) bool { return s.ID == id && s.Name == q.UserSession.LoginName })
		})
	}
	body.ScrubProgress, _ = p.currentScrubProgress(q)
	if c := lastScrubResult(r, q); c != nil && body.ScrubProgress.LastResult == "" {
		body.ScrubProgress.LastResult = c.Description
	}
	for _, fault := range r.Faults {
		if fault.Code == status.CodeBoxOutdated {
			body.OutdatedBoxFaults = append(body.OutdatedBoxFaults, fault)
		}
	}
	if p.Updater != nil {
		body.RunningRelease, body.UpdateFileName = p.Updater.RunningRelease().ReleaseName, p.Updater.RunningRelease().Board.ReleaseFileName(".update")
		if until := p.Updater.PostponedUntil(); until.After(q.Now()) {
			body.UpdatesPostponedUntil = q.Translator.FormatDate(until.In(q.Now().Location()))
		}
		settings, err := p.BoxSettingsStore.BoxSettings()
		if err != nil {
			return err
		}
		body.ReleasePinned = settings.NoAutoUpdate
	}
	if body.SuspectedSameHouseBoxes, err = p.NearbyBoxLister.SuspectedSameHouseBoxes(q.R.Context()); err != nil {
		return err
	}
	progress, _ := p.retireJob.Snapshot()
	body.IsRetiring, body.IsOnlyBox = progress.Running, p.Retirer.IsOnlyMember()
	return q.Render("care", page.Page{Title: q.Translate("care.title"), ActiveTab: "more", Form: f, Body: body, AutoUpdates: body.ScrubProgress.Running || body.DirectoryCheck.Running})
}

// currentScrubProgress returns the progress of the scrub, and a channel that is closed at its next
// change.
func (p *Pages) currentScrubProgress(q *page.Request) (progress scrubProgress, changed <-chan struct{}) {
	progress.JobState, changed = p.scrubJob.Snapshot()
	progress.Percent = int(100 * min(progress.Progress.CurrentPass.BytesRead, progress.Progress.TotalBytes) / max(progress.Progress.TotalBytes, 1))
	switch {
	case progress.Running || !progress.Started:
	case progress.Err != nil:
		progress.ErrorText = q.ErrorMessage(progress.Err)
	default:
		progress.LastResult = status.NewScrubResult(q.Translator, progress.Progress, q.Now()).FullDescription(q.Translator)
	}
	return progress, changed
}

// handleDiscardCorruptJournals deletes the box's corrupt journals. A journal is a local log of
// writes that no other house has yet. The keeper must confirm with their password.
func (p *Pages) handleDiscardCorruptJournals(q *page.Request) error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	rerender := func(f *page.Form) error { return p.renderMaintenancePage(q, f, "unsent") }
	if ok, err := p.confirmPassword(q, f, "unsent-password", rerender); !ok {
		return err
	}
	if err := p.Scrubber.DiscardQuarantinedJournals(); err != nil {
		return err
	}
	q.RedirectFlash("/box/care", page.Flash{Text: q.Translate("unsent.done", "box", q.LocalBoxNames().Box)})
	return nil
}

// handleStartScrub starts a scrub, which reads and verifies all data that the box stores.
func (p *Pages) handleStartScrub(q *page.Request) error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	p.scrubJob.Start(q, scrub.Status{}, func(ctx context.Context, report func(func(*scrub.Status))) error {
		last, err := p.Scrubber.Scrub(ctx, func(progress scrub.Status) { report(func(s *scrub.Status) { *s = progress }) })
		if err == nil {
			report(func(s *scrub.Status) { *s = scrub.Status{LastPass: last} })
		}
		return err
	})
	q.Redirect("/box/care#check")
	return nil
}

func (p *Pages) handleLiveScrub(q *page.Request) error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	return q.ServeLiveFragment(func() (string, <-chan struct{}, error) {
		progress, changed := p.currentScrubProgress(q)
		html, err := q.RenderFragment("care", "scrub", progress)
		return html, changed, err
	})
}

// handleSetPublicDHT enables or disables the use of public DHT peers.
func (p *Pages) handleSetPublicDHT(q *page.Request) error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	on, messageKey := f.Get("may") == "yes", "strangers.off"
	if on {
		messageKey = "strangers.on"
	}
	if err := p.ExternalPeerConfig.SetPublicDHTEnabled(on); err != nil {
		return err
	}
	q.RedirectFlash("/box/care", page.Flash{Text: q.Translate(messageKey)})
	return nil
}

// handleSetRentedRelays sets the rented relays, which are servers outside the circle through which
// its boxes can be reached. The user may paste the whole command line that a relay printed, and the
// addresses are picked out of it.
func (p *Pages) handleSetRentedRelays(q *page.Request) error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	var relays []addrbook.RentedRelay
	for word := range strings.FieldsSeq(f.Get("relays")) {
		if !strings.Contains(word, "@") {
			continue // skip the words of a pasted command line that are not relay addresses
		}
		r, err := addrbook.ParseRentedRelay(word)
		if err != nil || len(relays) == addrbook.MaxRentedRelays {
			f.AddError("relays", "rented.wrong")
			return p.renderMaintenancePage(q, f, "relays")
		}
		relays = append(relays, r)
	}
	if len(relays) == 0 && f.Get("relays") != "" {
		f.AddError("relays", "rented.wrong")
		return p.renderMaintenancePage(q, f, "relays")
	}
	if err := p.ExternalPeerConfig.SetRentedRelays(relays); err != nil {
		return err
	}
	messageKey := "rented.done"
	if len(relays) == 0 {
		messageKey = "rented.none"
	}
	q.RedirectFlash("/box/care", page.Flash{Text: q.Translate(messageKey)})
	return nil
}

func formatRentedRelays(relays []addrbook.RentedRelay) string {
	var lines []string
	for _, r := range relays {
		lines = append(lines, r.String())
	}
	return strings.Join(lines, "\n")
}

// handleConfirmNearbyBoxIsElsewhere records that a box which appears to be in this house is actually in
// another one.
func (p *Pages) handleConfirmNearbyBoxIsElsewhere(q *page.Request) error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	near, err := p.NearbyBoxLister.SuspectedSameHouseBoxes(q.R.Context())
	if err != nil {
		return err
	}
	for _, b := range near {
		if string(b.ID) != f.Get("which") {
			continue
		}
		err := p.BoxSettingsStore.UpdateBoxSettings(q.R.Context(), q.UserSession.Account, func(s *circlestate.BoxSettings) {
			s.NearbyBoxesInOtherHouses = append(slices.Clone(s.NearbyBoxesInOtherHouses), b.ID)
		})
		if err != nil {
			return err
		}
		q.RedirectFlash("/box/care", page.Flash{Text: q.Translate("same.done", "box", b.Name)})
		return nil
	}
	q.Redirect("/box/care")
	return nil
}

// updateInstallTimeout limits the time to receive an update and write it.
const updateInstallTimeout = 30 * time.Minute

// handleUploadUpdate installs an uploaded update. The box restarts once the update is in place.
func (p *Pages) handleUploadUpdate(q *page.Request) error {
	if !q.IsKeeperOfThisBox() || p.Updater == nil {
		return q.RenderNotYourBox()
	}
	rerender := func(text string) error {
		f := q.NewForm()
		f.FieldErrors["update"] = text
		return p.renderMaintenancePage(q, f, "update")
	}
	part, err := updateFilePart(q)
	if err != nil {
		return rerender(q.Translate("need.files"))
	}
	ctx, cancel := context.WithTimeout(q.R.Context(), updateInstallTimeout)
	defer cancel()
	release, err := p.Updater.Install(ctx, part)
	if err != nil {
		q.Logger.Warn("update refused", "err", err)
		io.Copy(io.Discard, q.R.Body) // a browser that is still sending may lose the response (RFC 9112, 9.6)
		return rerender(update.DescribeError(q.Translator, err))
	}
	return p.renderUpdateInstalled(q, release)
}

// handleFetchUpdate downloads and installs an update from a URL. It continues if the client
// disconnects, for example because the phone goes to sleep.
func (p *Pages) handleFetchUpdate(q *page.Request) error {
	if !q.IsKeeperOfThisBox() || p.Updater == nil {
		return q.RenderNotYourBox()
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	if !f.Require("update-from") {
		return p.renderMaintenancePage(q, f, "update-from")
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(q.R.Context()), updateInstallTimeout)
	defer cancel()
	release, err := p.Updater.InstallFromURL(ctx, f.Get("update-from"))
	if err != nil {
		q.Logger.Warn("update refused", "err", err)
		f.FieldErrors["update-from"] = update.DescribeError(q.Translator, err)
		return p.renderMaintenancePage(q, f, "update-from")
	}
	return p.renderUpdateInstalled(q, release)
}

// updatePostponeDuration is how long the "later" choice postpones updates.
const updatePostponeDuration = 7 * 24 * time.Hour

// handleSetUpdatePolicy sets whether the box installs the releases that other boxes have, postpones
// them, or stays on its current release.
func (p *Pages) handleSetUpdatePolicy(q *page.Request) error {
	if !q.IsKeeperOfThisBox() || p.Updater == nil {
		return q.RenderNotYourBox()
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	choice := f.Get("when")
	until, pinned := time.Time{}, false
	switch choice {
	case "later":
		until = q.Now().Add(updatePostponeDuration)
	case "never":
		pinned = true
	default:
		choice = "now"
	}
	err = p.BoxSettingsStore.UpdateBoxSettings(q.R.Context(), q.UserSession.Account, func(s *circlestate.BoxSettings) { s.NoAutoUpdate = pinned })
	if err == nil {
		err = p.Updater.PostponeAutoUpdates(until)
	}
	if err != nil {
		return err
	}
	q.RedirectFlash("/box/care", page.Flash{Text: q.Translate("update.said."+choice, "box", q.LocalBoxNames().Box)})
	return nil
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
	circle.RetireProgress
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
	b.Form, b.ResetNeedsSetupCode = q.NewForm(), p.ClaimGuard.NeedsCode(q.ClientAddr())
	return b, changed
}

// handleRetirePage shows the progress of the box in leaving its circle. Once the box has left, the
// page needs no login, because the box then has no accounts.
func (p *Pages) handleRetirePage(q *page.Request) error {
	if p.Retirer.HasRetired() {
		return p.renderRetiredPage(q, q.NewForm())
	}
	b, _ := p.currentRetireBody(q)
	switch {
	case q.UserSession.Account == "":
		q.RedirectToLogin()
		return nil
	case !q.IsKeeperOfThisBox():
		return q.RenderNotYourBox()
	case !b.Started:
		q.Redirect("/box/care")
		return nil
	}
	return q.Render("retire", page.Page{Title: q.Translate("retire.title"), ActiveTab: "more", Body: b, AutoUpdates: b.Running})
}

func (p *Pages) handleLiveRetire(q *page.Request) error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	return q.ServeLiveFragment(func() (string, <-chan struct{}, error) {
		b, changed := p.currentRetireBody(q)
		html, err := q.RenderFragment("retire", "now", b)
		return html, changed, err
	})
}

// handleStartRetire starts taking the box out of its circle. The user must be the box's keeper and
// must confirm with the box's name and their password.
func (p *Pages) handleStartRetire(q *page.Request) error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	rerender := func(f *page.Form) error { return p.renderMaintenancePage(q, f, "retire") }
	if !f.Require("box-name") {
		return rerender(f)
	}
	if f.Get("box-name") != q.LocalBoxNames().Box {
		f.AddError("box-name", "retire.name", "box", q.LocalBoxNames().Box)
		return rerender(f)
	}
	if ok, err := p.confirmPassword(q, f, "password", rerender); !ok {
		return err
	}
	p.retireJob.Start(q, retireState{}, func(ctx context.Context, report func(func(*retireState))) error {
		return p.Retirer.RetireThisBox(ctx, func(progress circle.RetireProgress) {
			report(func(l *retireState) { *l = retireState{progress, true} })
		})
	})
	q.Redirect("/box/retire")
	return nil
}

// handleCancelRetire cancels retiring, so that the box stays in the circle.
func (p *Pages) handleCancelRetire(q *page.Request) error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	p.retireJob.Stop()
	if err := p.Retirer.CancelRetire(q.R.Context()); err != nil {
		return err
	}
	q.RedirectFlash("/box/care", page.Flash{Text: q.Translate("retire.stays", "box", q.LocalBoxNames().Box)})
	return nil
}
