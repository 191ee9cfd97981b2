package connectui

import (
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/devices/device"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
)

const (
	devicesPath        = "/devices"
	formerReviewedPath = devicesPath + "/disconnected/checked"
	// commitCheckTimeout limits how long a page waits for a box that stores the user's files.
	commitCheckTimeout = time.Second
	// maxClockDifference is how much newer than an upload at another box a cached status report must
	// be, to be sure to cover that upload.
	maxClockDifference = time.Minute
	// setupGracePeriod is how long after its first connection a phone may take to upload a photo
	// before the home page points that out.
	setupGracePeriod = time.Hour
)

// overview describes the current user's devices.
func (p *Pages) overview(q *page.Request) (o device.Overview, err error) {
	if p.Devices == nil {
		return o, nil
	}
	return p.Devices.Overview(q.UserSession.Account)
}

// newConnectForm returns the form that connects a device. If one of the user's phones waits for a
// second house, the form proposes that too, because the user may be connecting the same phone again.
func (p *Pages) newConnectForm(q *page.Request) *page.Form {
	o, _ := p.overview(q) // the form still asks
	if slices.ContainsFunc(o.Devices, func(s device.Status) bool { return s.IsPhoneApp && p.mayDelete(q, s) }) {
		return q.NewFormWithValues(map[string]string{"deletes": "on"})
	}
	return q.NewForm()
}

// mayDelete reports whether the user has said, or may have said before format level 5, that a
// device deletes what it uploads.
func (p *Pages) mayDelete(q *page.Request, s device.Status) bool {
	if settings := p.Devices.Settings(q.UserSession.Account, s.ID); settings.IsAnswered {
		return settings.DeletesPhotos
	}
	return p.Devices.Waits(q.UserSession.Account, s.ID)
}

// deviceView is the template data of one device.
type deviceView struct {
	device.Status
	// Photos describes the newest photo that is backed up or, failing that, that has arrived.
	// Waiting says why there is no DeletionAdvice, unless Review does.
	Connection, Photos, Waiting string
	DeletionAdvice              *deletionAdvice
	Review                      *review
	Problem, AddressAdvice      *page.ActionCard
	Originals                   originalsView
	// Deleting says what happens to the uploads of a device that deletes them.
	Deleting        string
	DeletesCheckbox deletesCheckbox
	OneCopyOffer    *oneCopyOffer
	// IsUnanswered means that the user has yet to say whether this phone deletes what it uploads.
	IsUnanswered bool
	// IsHeld means that uploads wait for a second house. IsPaused means that an app's sync is paused.
	IsHeld, IsPaused bool
	// PhoneSystem says whose setup steps are open. It is "iphone", "android" or empty.
	PhoneSystem string
}

// IsWorking reports whether the page may call the setup a success.
func (v deviceView) IsWorking() bool {
	if v.IsHeld || v.IsPaused {
		return false
	}
	return v.Problem == nil && v.Review == nil
}

// IsComputer reports whether the device is a desktop app, to which a phone's setup does not apply.
func (v deviceView) IsComputer() bool { return !v.IsPhoneApp && isComputer(v.Name) }

// phoneSystem returns the system of a device's app or, while that is unknown, of the user's browser.
func phoneSystem(q *page.Request, s device.Status) string {
	switch browser := q.R.UserAgent(); {
	case s.IsIPhone():
		return "iphone"
	case s.IsAndroid(), strings.Contains(browser, "Android"):
		return "android"
	case strings.Contains(browser, "iPhone"), strings.Contains(browser, "iPad"):
		return "iphone"
	}
	return ""
}

// ago says how long ago t was.
func ago(q *page.Request, t time.Time) string {
	switch d := q.Now().Sub(t); {
	case d < time.Hour:
		return q.Translate("devices.ago.now")
	case d < 48*time.Hour:
		return q.Translate("devices.ago.hours", "n", int(d.Hours()))
	default:
		return q.Translate("devices.ago.days", "n", int(d.Hours()/24))
	}
}

// newestBackedUp returns the date of the device's newest photo that is known to be in two houses,
// or the zero time. It also returns that while this box knows of a missing file. It asks no other box.
func (p *Pages) newestBackedUp(q *page.Request, r status.Report, s device.Status) time.Time {
	own, _ := r.SpaceByName(q.UserSession.LoginName)
	// While only one house votes, a commit proves nothing, and a report from before the upload
	// does not cover the photo.
	if len(own.HousesWithCompleteCopy) < 2 || own.VotingHouseCount < 2 && r.Time.Unix() <= s.LastUpload.Unix() {
		return time.Time{}
	}
	if own.MayHaveLostFiles {
		return time.Time{}
	}
	if missing, _ := p.Devices.LocalProblems(q.R.Context(), q.UserSession.Account, s.ID); missing > 0 {
		return time.Time{}
	}
	if p.Devices.LastRewoundAt(q.R.Context(), q.UserSession.Account, s.ID) != 0 {
		return time.Time{}
	}
	return p.newestCommitted(q, s)
}

// addDeletingSetting describes whether a device deletes what it uploads.
func (p *Pages) addDeletingSetting(q *page.Request, r status.Report, c device.Check, v *deviceView) {
	if c.NeedsFormatLevel {
		v.DeletesCheckbox = p.newDeletesCheckbox(q, p.Devices.Waits(q.UserSession.Account, v.ID))
		if v.DeletesCheckbox.IsTicked && v.IsPhoneApp {
			v.Deleting = q.Translate("devices.deletes.outdated")
		}
		return
	}
	settings := p.Devices.Settings(q.UserSession.Account, v.ID)
	v.DeletesCheckbox = p.newDeletesCheckbox(q, settings.DeletesPhotos)
	v.IsUnanswered = v.IsPhoneApp && !settings.IsAnswered
	switch rule := p.Devices.CopyRule(settings); {
	case settings.DeletesPhotos:
		v.Deleting = describeDeleting(q, r, c, rule)
		v.OneCopyOffer = p.newOneCopyOffer(q, v.Status)
		v.IsHeld = v.OneCopyOffer != nil || (rule == device.TwoCopies && isSecondHouseLate(q, r, c))
	case v.IsPhoneApp && rule == device.OneHouseLeft: // accepting one copy may have turned the setting off
		v.Deleting = q.Translate("devices.one-copy.left")
	}
}

func (p *Pages) describeDevice(q *page.Request, r status.Report, s device.Status, c device.Check) deviceView {
	v := deviceView{Status: s, Connection: q.Translate("devices.unseen"), Problem: findProblem(q, r, s)}
	v.PhoneSystem = phoneSystem(q, s)
	if v.Problem == nil {
		v.AddressAdvice = p.addressAdvice(q, s)
	}
	p.addDeletingSetting(q, r, c, &v)
	v.Originals = p.newOriginalsView(q, s, c.Originals)
	if !s.LastUpload.IsZero() || c.ProblemCount > 0 {
		v.Review = newReview(q, s.ID, c)
	}
	if !s.LastSeen.IsZero() {
		v.Connection = q.Translate("devices.seen", "ago", ago(q, s.LastSeen))
	}
	if s.LastUpload.IsZero() {
		if s.IsPhoneApp && s.IsNew {
			v.Photos = q.Translate("devices.photos.none")
		} else if s.IsPhoneApp {
			v.Photos = q.Translate("devices.photos.none-since", "date", q.Translator.FormatDate(s.FirstSeen.In(q.Now().Location())))
		}
		return v
	}
	p.addAdvice(q, r, c, &v)
	return v
}

// findProblem returns the card that says why a device backs nothing up, or nil.
func findProblem(q *page.Request, r status.Report, s device.Status) *page.ActionCard {
	kind, path, button := "", devicesPath+"/"+s.ID, "devices.check"
	switch {
	case s.IsBoxGone && s.IsPhoneApp:
		kind, path, button = "gone", "/connect", "devices.reconnect"
	case s.IsBoxGone:
		kind, path, button = "gone-sync", kindComputer.pagePath(), "devices.show-address"
	case s.IsAddressLost && s.IsPhoneApp:
		kind, path, button = "moved", "/connect", "devices.reconnect"
	case s.IsAddressLost:
		kind, path, button = "moved-sync", kindComputer.pagePath(), "devices.show-address"
	case s.IsPhoneApp && isSilent(r, s):
		kind, path, button = "offline", "/connect", "devices.reconnect"
	case s.HasStopped && s.LastSeen.Sub(s.LastUpload) > 24*time.Hour && q.Now().Sub(s.LastSeen) < 3*24*time.Hour:
		kind = "idle"
	case s.HasStopped:
		kind = "stopped"
	case s.IsPhoneApp && s.IsNew && s.LastUpload.IsZero() && q.Now().Sub(s.FirstSeen) > setupGracePeriod:
		kind = "empty"
	default:
		return nil
	}
	args := []any{"name", s.Name, "box", s.BoxName, "address", s.Address, "ago", ago(q, s.LastUpload)}
	return &page.ActionCard{
		Key: "device " + kind + " " + s.ID, Heading: q.Translate("devices.problem."+kind, args...), Text: q.Translate("devices.problem."+kind+".text", args...),
		ButtonPath: path, ButtonLabel: q.Translate(button), DismissURL: devicesPath + "/" + s.ID + "/dismiss",
	}
}

// isSilent reports whether the device's address leads to a box that has been offline for days.
func isSilent(r status.Report, s device.Status) bool {
	return slices.ContainsFunc(r.Houses, func(h status.House) bool {
		return slices.ContainsFunc(h.Boxes, func(b status.Box) bool { return b.ID == s.Box && b.IsSilent })
	})
}

func (p *Pages) deviceCards(q *page.Request, r status.Report) (cards []page.ActionCard) {
	o, _ := p.overview(q) // the devices page shows the error
	cards = p.pauseCards(q)
	for _, s := range o.Devices {
		if card := findProblem(q, r, s); card != nil && !s.IsDismissed {
			cards = append(cards, *card)
		} else if advice := p.addressAdvice(q, s); advice != nil {
			cards = append(cards, *advice)
		}
		cards = append(cards, p.uploadCards(q, r, s)...)
	}
	cards = append(cards, p.formerDeviceCards(q)...)
	if !o.ReuploadedAt.IsZero() {
		cards = append(cards, page.ActionCard{
			Key: "reuploaded", Heading: q.Translate("reuploads.card"), Text: q.Translate("reuploads.card.text"),
			ButtonPath: reuploadsPath, ButtonLabel: q.Translate("reuploads.review"), DismissURL: reuploadsPath + "/dismiss",
		})
	}
	return cards
}

// statusLine describes the phone that the user has connected last or, without one, the last device
// that has uploaded photos.
func (p *Pages) statusLine(q *page.Request, r status.Report) page.StatusLine {
	o, _ := p.overview(q) // the devices page shows the error
	var s device.Status
	for _, d := range o.Devices {
		if d.IsPhoneApp || !s.IsPhoneApp && !d.LastUpload.IsZero() {
			s = d
		}
	}
	line := page.StatusLine{Path: devicesPath, NeedsAttention: true}
	if s.ID == "" {
		return page.StatusLine{}
	} else if s.LastUpload.IsZero() {
		line.Text = q.Translate("devices.line.none", "name", s.Name)
	} else if newest := p.newestBackedUp(q, r, s); newest.IsZero() {
		line.Text = q.Translate("devices.line.waiting", "name", s.Name)
	} else {
		line.Text, line.NeedsAttention = q.Translate("devices.line", "name", s.Name, "ago", ago(q, newest)), s.HasStopped || s.IsCutOff()
	}
	return line
}

// describeDevices describes the user's devices, or only the one with the given ID.
func (p *Pages) describeDevices(q *page.Request, id string) (list []deviceView, _ error) {
	o, err := p.overview(q)
	if err != nil {
		return nil, err
	}
	checks, err := p.Devices.CheckUploads(q.R.Context(), q.UserSession.Account, o.Devices)
	if err != nil {
		return nil, err
	}
	r := p.reportAfter(q, checks)
	pauses, _ := p.pausedApps(q) // the page of the paused apps shows the error
	for i, s := range o.Devices {
		if id == "" || s.ID == id {
			v := p.describeDevice(q, r, s, checks[i])
			v.IsPaused = slices.ContainsFunc(pauses, func(a pauseView) bool { return a.DeviceID == s.ID && !a.IsResumed })
			list = append(list, v)
		}
	}
	return list, nil
}

// devicesBody is the template data of the list of devices.
type devicesBody struct {
	Devices []deviceView
	// OtherClients have no status. They are access keys and tokens, or all clients if StatusError is set.
	OtherClients []ConnectedClient
	StatusError  string
	PauseCards   []page.ActionCard
}

// handleDevicesPage lists everything that is connected to the account. It does so even if the user's
// files cannot be read, because a stolen phone must still be disconnected.
func (p *Pages) handleDevicesPage(q *page.Request) error {
	acc, err := p.AccountFinder.Account(q.UserSession.LoginName)
	if err != nil {
		return err
	}
	body := devicesBody{PauseCards: p.pauseCards(q)}
	if body.Devices, err = p.describeDevices(q, ""); err != nil {
		body.StatusError = q.ErrorMessage(err)
	}
	body.OtherClients = slices.DeleteFunc(ListConnectedClients(q, acc), func(c ConnectedClient) bool {
		return slices.ContainsFunc(body.Devices, func(d deviceView) bool { return d.ID == c.ID })
	})
	return q.Render("devices", page.Page{Title: q.Translate("devices.title"), ActiveTab: "more", ExtraStylesheet: stylesheet, Body: body})
}

// withDevice returns a handler for the device that the URL names. It redirects to the list of
// devices if there is no such device.
func (p *Pages) withDevice(handle func(*page.Request, device.Status) error) page.Handler {
	return func(q *page.Request) error {
		o, err := p.overview(q)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(o.Devices, func(s device.Status) bool { return s.ID == q.R.PathValue("id") })
		if i < 0 {
			q.Redirect(devicesPath)
			return nil
		}
		return handle(q, o.Devices[i])
	}
}

// handleSetupPage shows how to turn on a phone's backup, and whether its first photo has arrived.
func (p *Pages) handleSetupPage(q *page.Request, s device.Status) error {
	list, err := p.describeDevices(q, s.ID)
	if err != nil {
		return err
	}
	v := append(list, deviceView{Status: s})[0] // the list is empty if the device has just been disconnected
	return q.Render("device", page.Page{Title: v.Name, ActiveTab: "more", ExtraStylesheet: stylesheet, AutoUpdates: true, Body: v})
}

func (p *Pages) handleLiveSetup(q *page.Request) error {
	return q.ServeLiveFragment("device", "device-progress", func() (any, <-chan struct{}, error) {
		list, err := p.describeDevices(q, q.R.PathValue("id"))
		if err != nil {
			return nil, nil, err
		}
		return append(list, deviceView{})[0], nil, nil
	})
}

func (p *Pages) handleDismiss(q *page.Request, s device.Status) error {
	if q.R.FormValue("advice") == addressAdviceName {
		p.Devices.KeepAddress(q.UserSession.Account, s.ID)
	} else {
		p.Devices.Dismiss(q.UserSession.Account, s)
	}
	q.Redirect("/")
	return nil
}

func (p *Pages) handleSetWaits(q *page.Request, f *page.Form) error {
	return p.withDevice(func(q *page.Request, s device.Status) error {
		if err := p.Devices.SetDeletesPhotos(q.R.Context(), q.UserSession.Account, s.ID, f.Get("deletes") != ""); err != nil {
			return err
		}
		return q.RedirectWithMessage(devicesPath+"/"+s.ID, q.Translate("devices.wait.saved"))
	})(q)
}
