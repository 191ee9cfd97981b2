package quotaui

import (
	"cmp"
	"context"
	"errors"
	"strconv"

	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n"
	"redhen/appliance/i18n/userinput"
	"redhen/appliance/public/trafficcap"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

const trafficPagePath = "/box/traffic"

// TrafficTracker counts and limits the internet traffic of this box. [trafficcap.Tracker]
// implements it.
type TrafficTracker interface {
	Usage() trafficcap.Usage
	SetCap(ctx context.Context, by ident.AccountID, monthlyBytes int64, resetDay int) error
}

// trafficBody is the template data of the page with the monthly traffic cap.
type trafficBody struct{ UsageText, CapGB, ResetDay string }

func (p *Pages) renderTrafficPage(q *page.Request, f *page.Form) error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	u := p.Traffic.Usage()
	body := trafficBody{UsageText: u.Describe(q.Translator), ResetDay: strconv.Itoa(u.Since.Day())}
	if u.MonthlyBytes > 0 {
		body.CapGB = userinput.Format(q.Translator, u.MonthlyBytes, userinput.Gigabyte)
	}
	return q.Render("traffic", page.Page{Title: q.Translate("traffic.title"), ActiveTab: "more", Form: f, Body: body})
}

func (p *Pages) handleSaveTrafficCap(q *page.Request) error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	rerender := func(f *page.Form) error { return p.renderTrafficPage(q, f) }
	bytes := f.ParseField("cap", userinput.Size)
	if bytes != 0 && bytes < trafficcap.MinMonthlyBytes {
		f.AddError("cap", "traffic.no.too-small")
	}
	day, ok := userinput.IntegerInRange(cmp.Or(f.Get("reset-day"), "1"), 1, circlestate.MaxTrafficResetDay, "st", "nd", "rd", "th")
	if !ok {
		f.AddError("reset-day", "traffic.no.bad-day")
	}
	if f.Failed() || !q.IsKeeperOfThisBox() {
		return rerender(f)
	}
	err = p.Traffic.SetCap(q.R.Context(), q.UserSession.Account, bytes, day)
	if refusal, ok := errors.AsType[*i18n.Error](err); ok {
		f.Error = refusal.Translate(q.Translator)
		return rerender(f)
	} else if err != nil {
		return q.RenderFormError(f, err, rerender)
	}
	q.RedirectFlash(trafficPagePath, page.Flash{Text: q.Translate("traffic.done")})
	return nil
}
