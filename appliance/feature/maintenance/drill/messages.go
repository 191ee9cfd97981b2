package drill

import (
	"slices"
	"strings"

	"redhen/appliance/i18n"
)

// Unwrap returns the message for the user.
func (e *RefusedError) Unwrap() error {
	return i18n.Conflict("drill-refused", "refusal.drill-refused."+e.Reason.messageKey(), "box", e.BoxName)
}

// messageKey returns the suffix of the translation key for the message that explains the refusal r
// to a user.
func (r refusalReason) messageKey() string {
	switch r {
	case refusedByKeeper:
		return "keeper"
	case refusedTooSoon:
		return "again"
	case refusedNoResponse:
		return "silent"
	}
	return "order"
}

// Summary describes in one sentence whether the circle kept working during the simulated outage.
func (r Report) Summary(w *i18n.Translator) string {
	switch {
	case !r.HouseWentOffline:
		return w.Translate("drill.report.not", "house", r.HouseName)
	case r.Passed():
		return w.Translate("drill.report.good", "house", r.HouseName, "boxes", r.probedBoxesText(w))
	}
	var failures []string
	for _, p := range r.ProbeResults {
		if !p.Passed() {
			failures = append(failures, w.Translate("drill.failed", "box", p.BoxName, "what", p.describeFailure(w)))
		}
	}
	if !r.CameBackOnline {
		failures = append(failures, w.Translate("drill.not-back", "house", r.HouseName))
	}
	return w.Translate("drill.report.bad", "house", r.HouseName, "bad", strings.Join(failures, "; "))
}

// describeFailure names the first of the tested operations (login, read, write) that failed.
func (p ProbeResult) describeFailure(w *i18n.Translator) string {
	switch {
	case !p.LoginOK:
		return w.Translate("drill.failed.login")
	case !p.ReadOK:
		return w.Translate("drill.failed.read")
	}
	return w.Translate("drill.failed.write")
}

func (r Report) probedBoxesText(w *i18n.Translator) string {
	var names []string
	for _, p := range r.ProbeResults {
		names = append(names, p.BoxName)
	}
	slices.Sort(names)
	return w.JoinList(names)
}
