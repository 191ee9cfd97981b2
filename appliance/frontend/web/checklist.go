package web

import (
	"context"
	"slices"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/web/recent"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
)

// These properties of a user's root folder record the user's answers to the setup checklist. The
// folder is replicated, so an answer holds for all houses and devices.
const (
	checklistDismissedProp = "redhen:checklist"
	emergencyCardDoneProp  = "redhen:card"          // the user has opened or declined the emergency card
	phoneSkippedProp       = "redhen:phone-skipped" // the user has skipped the step of connecting a phone
)

// setupProgress holds the facts from which the setup checklist is derived.
type setupProgress struct {
	IsChecklistDismissed  bool
	IsKeeper              bool
	WasGivenBox           bool // the user became a keeper by receiving a gift
	IsPhoneSkipped        bool
	OnlyViewsSharedAlbums bool // the user has no files of their own, and others share albums with them
	HasAppUploaded        bool // an app has uploaded a file
	HasSecondHouse        bool
	HasBackupPartner      bool
	CanHaveDomain         bool // this box can set up remote access
	HasDomain             bool // remote access works, or the name is for home only and has its certificate
	CanEncrypt            bool // all boxes run a release with disk encryption
	AreBoxesProtected     bool
	EmergencyCardDone     bool
	IsPartitioned         bool // too few houses are online for most steps
	StorageAtRisk         bool // the user's files are being evicted or left with one house, or this box is out of the circle
}

// setupStep is one task of the setup checklist. Path is the page for the task. It is empty for the
// emergency card, whose button also records that the task is done.
type setupStep struct {
	Heading, Text, Path string
	IsDone              bool
}

// setupChecklist holds the setup tasks that apply to a user, and counts those that are done.
type setupChecklist struct {
	Steps     []setupStep
	DoneCount int
	// IsNextStep means that Steps has only the next step. CanSkip means that another follows it.
	IsNextStep, CanSkip bool
}

// checklist returns the setup checklist. It returns nil if all steps are done, if the user has
// dismissed it or was only invited to view, or if a fault needs their attention first.
func (p setupProgress) checklist(tr *i18n.Translator) *setupChecklist {
	if p.StorageAtRisk || p.IsPartitioned {
		return nil
	}
	if p.IsChecklistDismissed || (p.OnlyViewsSharedAlbums && !p.IsKeeper) {
		return nil
	}
	// The giver of a gift looks after the circle, for as long as the giver's house is in it.
	if !p.IsKeeper || (p.WasGivenBox && p.HasSecondHouse) {
		return p.nextStep(tr)
	}
	c := &setupChecklist{}
	add := func(applies bool, step setupStep) {
		if applies {
			c.Steps = append(c.Steps, step)
		}
		if applies && step.IsDone {
			c.DoneCount++
		}
	}
	add(true, setupStep{tr.Translate("checklist.box"), tr.Translate("checklist.box.text"), "/invite/box", p.HasSecondHouse || p.HasBackupPartner})
	add(p.CanHaveDomain, setupStep{tr.Translate("checklist.remote"), tr.Translate("checklist.remote.text"), "/circle/name", p.HasDomain})
	add(true, p.phoneStep(tr))
	add(true, p.emergencyCardStep(tr))
	add(p.HasSecondHouse && p.CanEncrypt, setupStep{tr.Translate("lock.offer"), tr.Translate("lock.lead"), "/circle/encryption", p.AreBoxesProtected})
	if !slices.ContainsFunc(c.Steps, func(s setupStep) bool { return !s.IsDone }) {
		return nil
	}
	return c
}

// nextStep returns one step for a user who does not look after the circle, or nil if none is left.
func (p setupProgress) nextStep(tr *i18n.Translator) *setupChecklist {
	var open []setupStep
	if !p.HasAppUploaded && !p.IsPhoneSkipped {
		open = append(open, p.phoneStep(tr))
	}
	if p.HasSecondHouse && !p.EmergencyCardDone {
		open = append(open, p.emergencyCardStep(tr))
	}
	if len(open) == 0 {
		return nil
	}
	return &setupChecklist{Steps: open[:1], IsNextStep: true, CanSkip: len(open) > 1}
}

func (p setupProgress) phoneStep(tr *i18n.Translator) setupStep {
	return setupStep{tr.Translate("checklist.phone"), tr.Translate("checklist.phone.text"), "/connect", p.HasAppUploaded}
}

func (p setupProgress) emergencyCardStep(tr *i18n.Translator) setupStep {
	return setupStep{tr.Translate("checklist.card"), tr.Translate("checklist.card.text"), "", p.EmergencyCardDone}
}

func (q *request) loadSetupProgress(r status.Report, content homeContent, files recent.Files) setupProgress {
	props, name := files.RootFolder.Props, q.domainStatus()
	p := setupProgress{
		IsChecklistDismissed: props[checklistDismissedProp] != nil, EmergencyCardDone: props[emergencyCardDoneProp] != nil, HasAppUploaded: props[space.AppHasUploadedProp] != nil,
		OnlyViewsSharedAlbums: content.PhotoCount == 0 && len(files.NewestFiles) == 0 && len(content.Shared) > 0,
		IsKeeper:              q.IsKeeper(), HasSecondHouse: len(q.cfg.Circle.Roster().ActiveHouses()) > 1,
		CanHaveDomain: q.cfg.DomainManager != nil, HasDomain: name.URL != "" || name.HomeOnly && name.HomeNameURL != "",
	}
	p.WasGivenBox = q.cfg.StatusReporter.WasGivenBox(q.UserSession.Account)
	p.IsPartitioned = q.cfg.CircleRecords.Partitioned()
	p.IsPhoneSkipped = props[phoneSkippedProp] != nil
	encryption := q.encryptionStatus()
	p.CanEncrypt, p.AreBoxesProtected = encryption.CanEnable, encryption.ProtectsAllBoxes()
	if !r.Time.IsZero() {
		own, _ := r.SpaceByName(q.UserSession.LoginName)
		p.StorageAtRisk = q.isOutOfCircle() || len(own.PendingEvictions) > 0 || own.SoleHolderHouse != ""
		p.HasBackupPartner = slices.ContainsFunc(r.Backups, func(b status.Backup) bool { return b.Kind == "partner" })
	}
	return p
}

// recordChecklistAnswer records an answer in a property of the user's root folder.
func (q *request) recordChecklistAnswer(prop string) error { return q.setRootFolderProp(prop, "1") }

// rootFolderProps returns the properties of the user's root folder.
func (q *request) rootFolderProps(timeout time.Duration) (map[string][]byte, error) {
	ctx, cancel := context.WithTimeout(q.R.Context(), timeout)
	defer cancel()
	fs, err := q.cfg.SpaceOpener.Space(ctx, q.UserSession.Account, q.UserSession.LoginName)
	if err != nil {
		return nil, err
	}
	root, err := fs.Stat(ctx, "/")
	return root.Props, err
}

func (q *request) setRootFolderProp(prop, value string) error {
	ctx, cancel := context.WithTimeout(q.R.Context(), 3*time.Second)
	defer cancel()
	defer q.recentFiles.InvalidateUser(q.UserSession.Account)
	defer q.rootFolders.InvalidateUser(q.UserSession.Account)
	fs, err := q.cfg.SpaceOpener.Space(ctx, q.UserSession.Account, q.UserSession.LoginName)
	if err == nil {
		_, err = fs.SetProps(ctx, "/", map[string][]byte{prop: []byte(value)}, space.WriteOptions{})
	}
	return err
}

// handleDismissChecklist hides the checklist, or only its step of connecting a phone.
func (q *request) handleDismissChecklist() error {
	if q.R.FormValue("skip") == "phone" {
		if err := q.recordChecklistAnswer(phoneSkippedProp); err != nil {
			return err
		}
		q.Redirect("/")
		return nil
	}
	if err := q.recordChecklistAnswer(checklistDismissedProp); err != nil {
		return err
	}
	return q.RedirectWithMessage("/", q.TranslateWithLinks("checklist.dismissed"))
}
