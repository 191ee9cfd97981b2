package losthouse

import (
	"testing"
	"time"

	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/i18n"
	"redhen/appliance/i18n/i18ntest"
)

func init() { i18ntest.AddMessages("losthouse") }

func TestTakeoverCard_NamesADayOnlyAfterRunningThatLong(t *testing.T) {
	q := &page.Request{Translator: i18n.English()}
	for uptime, want := range map[time.Duration]string{
		time.Minute:    "@takeover.offer.restarted|houses=Mill Lane",
		23 * time.Hour: "@takeover.offer.restarted|houses=Mill Lane",
		25 * time.Hour: "@takeover.offer|houses=Mill Lane",
	} {
		p := &Pages{StartedAt: time.Now().Add(-uptime)}
		pagetest.Want(t, p.describeSilence(q, []string{"Mill Lane"}), want)
	}
}
