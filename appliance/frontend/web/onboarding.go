package web

import (
	"slices"
	"time"

	"redhen/appliance/i18n"
)

const (
	onboardingPhotoGoal = 10
	// onboardingPeriod is how long the onboarding checklist is shown next to a user's photos and
	// files. A user who has not connected an app by then is not asked again.
	onboardingPeriod = 14 * 24 * time.Hour
)

// onboardingProgress holds the facts from which the onboarding checklist is derived. None of them
// is stored just for the checklist.
type onboardingProgress struct {
	PhotoCount            int
	HasNonPhotoFiles      bool          // the user has files other than photos
	AccountAge            time.Duration // age of the account
	AppConnected          bool          // an app has uploaded a file
	IsKeeper              bool
	HasSecondHouse        bool // the circle has a second house
	ReplicatedToTwoHouses bool // two houses have had all of the user's files
	StorageAtRisk         bool // the user's files are being evicted or left with one house, or this box is out of the circle; hides the checklist
}

// onboardingStep is one task of the onboarding checklist. The page draws it as an egg, which is
// cracked once the task is started and hatched once it is done. Path is empty if the user has
// nothing to do.
type onboardingStep struct {
	Name, Heading, Text, Path, ButtonLabel string
	IsCompleted, IsStarted, IsNext         bool
}

// onboardingChecklist holds the three onboarding steps, and counts those that are done.
type onboardingChecklist struct {
	Steps          []onboardingStep
	CompletedCount int
}

// checklist returns the onboarding checklist. It returns nil if all steps are done, if the
// onboarding period is over, or if the checklist would be misleading.
func (b onboardingProgress) checklist(w *i18n.Translator) *onboardingChecklist {
	c := &onboardingChecklist{Steps: []onboardingStep{b.addPhotosStep(w), b.connectPhoneStep(w), b.inviteFriendStep(w)}}
	next := slices.IndexFunc(c.Steps, func(e onboardingStep) bool { return !e.IsCompleted })
	if next < 0 || b.StorageAtRisk || b.AccountAge >= onboardingPeriod && (b.PhotoCount > 0 || b.HasNonPhotoFiles) {
		return nil
	}
	c.Steps[next].IsNext = true
	for _, e := range c.Steps {
		if e.IsCompleted {
			c.CompletedCount++
		}
	}
	return c
}

func (b onboardingProgress) addPhotosStep(w *i18n.Translator) onboardingStep {
	e := onboardingStep{Name: "photos", Heading: w.Translate("eggs.photos"), Text: w.Translate("eggs.photos.text"), Path: "/photos", ButtonLabel: w.Translate("photos.add")}
	switch {
	case b.PhotoCount >= onboardingPhotoGoal:
		e.IsCompleted, e.Path = true, ""
	case b.PhotoCount > 0:
		e.IsStarted, e.Text = true, w.Translate("eggs.photos.more", "n", onboardingPhotoGoal-b.PhotoCount)
	}
	return e
}

func (b onboardingProgress) connectPhoneStep(w *i18n.Translator) onboardingStep {
	if b.AppConnected {
		return onboardingStep{Name: "phone", Heading: w.Translate("eggs.phone"), Text: w.Translate("eggs.phone.done"), IsCompleted: true}
	}
	return onboardingStep{Name: "phone", Heading: w.Translate("eggs.phone"), Text: w.Translate("eggs.phone.text"), Path: "/connect", ButtonLabel: w.Translate("eggs.phone.do")}
}

func (b onboardingProgress) inviteFriendStep(w *i18n.Translator) onboardingStep {
	e := onboardingStep{Name: "friend", Heading: w.Translate("eggs.friend")}
	switch {
	case !b.IsKeeper:
		e.IsCompleted, e.Text = true, w.Translate("eggs.friend.guest")
	case b.HasSecondHouse && b.ReplicatedToTwoHouses:
		e.IsCompleted, e.Text = true, w.Translate("eggs.friend.done")
	case b.HasSecondHouse:
		e.IsStarted, e.Text = true, w.Translate("eggs.friend.filling")
	default:
		e.Text, e.Path, e.ButtonLabel = w.Translate("eggs.friend.text"), "/invite/box", w.Translate("home.do.invite")
	}
	return e
}
