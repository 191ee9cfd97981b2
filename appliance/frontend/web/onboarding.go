package web

import (
	"slices"
	"time"

	"redhen/appliance/i18n"
)

const (
	onboardingPhotoGoal = 10
	// onboardingPeriod is how long eggs stand beside a person's things: who has not wanted the app by then is not asked again.
	onboardingPeriod = 14 * 24 * time.Hour
)

// onboardingProgress is all that the eggs are made of. None of it is stored for them.
type onboardingProgress struct {
	Photos                int
	Files                 bool          // there are others
	Age                   time.Duration // of the account
	AppConnected          bool          // an app has sent a file
	Keeper                bool
	HasSecondHouse        bool // the circle has a second house
	ReplicatedToTwoHouses bool // two houses have had all of this person's
	StorageAtRisk         bool // houses stop keeping it, or this box is out of the circle: the eggs would promise too much
}

// onboardingStep is one thing to do on the first day. A cracked one is begun; Path is empty when there is nothing to do.
type onboardingStep struct {
	Name, Head, Text, Path, Button string
	Completed, Started, Next       bool
}

// onboardingChecklist is the three eggs.
type onboardingChecklist struct {
	List      []onboardingStep
	Completed int
}

// checklist is nil when all have hatched, their time is over, or they would not be true.
func (b onboardingProgress) checklist(w *i18n.Translator) *onboardingChecklist {
	c := &onboardingChecklist{List: []onboardingStep{b.addPhotosStep(w), b.connectPhoneStep(w), b.inviteFriendStep(w)}}
	next := slices.IndexFunc(c.List, func(e onboardingStep) bool { return !e.Completed })
	if next < 0 || b.StorageAtRisk || b.Age >= onboardingPeriod && (b.Photos > 0 || b.Files) {
		return nil
	}
	c.List[next].Next = true
	for _, e := range c.List {
		if e.Completed {
			c.Completed++
		}
	}
	return c
}

func (b onboardingProgress) addPhotosStep(w *i18n.Translator) onboardingStep {
	e := onboardingStep{Name: "photos", Head: w.Translate("eggs.photos"), Text: w.Translate("eggs.photos.text"), Path: "/photos", Button: w.Translate("photos.add")}
	switch {
	case b.Photos >= onboardingPhotoGoal:
		e.Completed, e.Path = true, ""
	case b.Photos > 0:
		e.Started, e.Text = true, w.Translate("eggs.photos.more", "n", onboardingPhotoGoal-b.Photos)
	}
	return e
}

func (b onboardingProgress) connectPhoneStep(w *i18n.Translator) onboardingStep {
	if b.AppConnected {
		return onboardingStep{Name: "phone", Head: w.Translate("eggs.phone"), Text: w.Translate("eggs.phone.done"), Completed: true}
	}
	return onboardingStep{Name: "phone", Head: w.Translate("eggs.phone"), Text: w.Translate("eggs.phone.text"), Path: "/connect", Button: w.Translate("eggs.phone.do")}
}

func (b onboardingProgress) inviteFriendStep(w *i18n.Translator) onboardingStep {
	e := onboardingStep{Name: "friend", Head: w.Translate("eggs.friend")}
	switch {
	case !b.Keeper:
		e.Completed, e.Text = true, w.Translate("eggs.friend.guest")
	case b.HasSecondHouse && b.ReplicatedToTwoHouses:
		e.Completed, e.Text = true, w.Translate("eggs.friend.done")
	case b.HasSecondHouse:
		e.Started, e.Text = true, w.Translate("eggs.friend.filling")
	default:
		e.Text, e.Path, e.Button = w.Translate("eggs.friend.text"), "/invite/box", w.Translate("home.do.invite")
	}
	return e
}
