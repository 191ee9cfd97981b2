package gifts

import (
	"context"
	"errors"

	"redhen/appliance/frontend/page"
	"redhen/images/disk/card"
	"redhen/images/disk/flash"
	"redhen/provision/bootconfig"
)

// CardFlasher writes the system that this box runs to an SD card in one of the box's card readers.
// [flash.CardWriter] implements it.
type CardFlasher interface {
	ListCards() []flash.Target
	CheckTarget(path string, anyDisk bool) (flash.Target, error)
	WriteCard(ctx context.Context, target flash.Target, s bootconfig.Settings) error
}

var _ CardFlasher = flash.CardWriter{}

// cardFlashState is the state of the background job that flashes one SD card.
type cardFlashState struct{ HouseName, CardDescription string }

// cardFlashProgress is the template data of the page section that shows the progress of flashing.
type cardFlashProgress struct {
	page.JobState[cardFlashState]
	ErrorText string // why flashing failed; empty if it has not
}

func (p *Pages) currentFlashProgress(q *page.Request) (progress cardFlashProgress, changed <-chan struct{}) {
	progress.JobState, changed = p.flashJob.Snapshot()
	if progress.Err != nil {
		progress.ErrorText = q.Translate("write-card." + sdFlashErrorMessageKeySuffix(progress.Err))
	}
	return progress, changed
}

// sdFlashErrorMessageKeySuffix returns the message key suffix for an error from flashing an SD card.
func sdFlashErrorMessageKeySuffix(err error) string {
	switch {
	case errors.Is(err, context.Canceled):
		return "stopped"
	case errors.Is(err, card.ErrReadBackMismatch):
		return "differs"
	case errors.Is(err, card.ErrCardTooSmall):
		return "small"
	}
	return "failed"
}

// handleStartFlash starts flashing the SD card of a box that a keeper is preparing for a friend. It
// accepts only a device that looks like an SD card, and only after the user has confirmed that its
// contents may be erased and has entered their password.
func (p *Pages) handleStartFlash(q *page.Request, f *page.Form) error {
	if p.Flasher == nil {
		return q.RenderNotYourBox()
	}
	g, ok := loadGift(q)
	if !ok {
		return nil
	}
	rerender := func(key string) error {
		return q.Render("present", p.buildGiftDownloadPage(q, giftDownloadBody{giftPackage: g, ID: q.R.PathValue("id"), SDCardError: q.Translate(key)}))
	}
	if f.Get("gone") == "" {
		return rerender("write-card.say-so")
	}
	target, err := p.Flasher.CheckTarget(f.Get("onto"), false)
	if err != nil {
		q.Logger.Info("card refused", "onto", f.Get("onto"), "err", err)
		return rerender("write-card.no-card")
	}
	rerenderForm := func(f *page.Form) error {
		giftPage := p.buildGiftDownloadPage(q, giftDownloadBody{giftPackage: g, ID: q.R.PathValue("id")})
		giftPage.Form = f
		return q.Render("present", giftPage)
	}
	if err := q.Confirm(); err != nil {
		return q.RenderFormError(f, err, rerenderForm, "password")
	}
	started := p.flashJob.Start(q, cardFlashState{g.HouseName, target.Description}, func(ctx context.Context, _ func(func(*cardFlashState))) error {
		err := p.Flasher.WriteCard(ctx, target, g.Settings)
		if err != nil {
			q.Logger.Warn("cannot write gift image to card", "onto", target.Path, "err", err)
		}
		return err
	})
	if !started {
		return rerender("write-card.busy")
	}
	q.Redirect("/invite/gift/" + q.R.PathValue("id"))
	return nil
}

func (p *Pages) handleLiveSDFlashProgress(q *page.Request) error {
	return q.ServeLiveFragment("present", "bake", func() (any, <-chan struct{}, error) {
		progress, changed := p.currentFlashProgress(q)
		return progress, changed, nil
	})
}
