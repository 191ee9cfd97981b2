package drill

import (
	"errors"
	"slices"
	"strings"

	"redhen/appliance/circle"
	"redhen/appliance/i18n"
)

const nothingChangedText = " Nothing was changed. "

// Explain returns the explanation for an error of this package. It returns false for any other
// error.
func Explain(err error) (circle.Explanation, bool) {
	if r, ok := errors.AsType[*RefusedError](err); ok {
		return circle.Explanation{Code: "drill-refused", MessageKey: "drill-refused." + r.Reason.messageKey(), Args: []any{"box", r.BoxName}, EnglishText: r.BoxName + " does not play dead: " + r.Reason.description() + nothingChangedText + r.Reason.advice()}, true
	}
	for _, row := range []struct {
		err             error
		code            string
		problem, advice string
	}{
		{ErrOneHouse, "one-house", "The circle has one house only, so nobody could carry on.", "Invite a friend's box first."},
		{ErrOwnHouse, "own-house", "A house does not order its own boxes to play dead.", "Run the drill at a box of another house."},
		{ErrHouseNotFound, "no-house", "The circle has no house of that name.", "Look at the names with redhen houses."},
		{ErrAlreadyRunning, "drill-runs", "A drill is under way at this box.", "Wait until it ends, two minutes at most."},
		{ErrCircleDegraded, "not-whole", "A fire drill needs a circle that is whole, and just now not every box is there with everything.", "Look at redhen status, and try again when it says yes."},
	} {
		if errors.Is(err, row.err) {
			return circle.Explanation{Code: row.code, EnglishText: row.problem + nothingChangedText + row.advice}, true
		}
	}
	return circle.Explanation{}, false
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

func (r refusalReason) description() string {
	switch r {
	case refusedByKeeper:
		return "its keeper takes no part in fire drills."
	case refusedTooSoon:
		return "it did so a moment ago."
	case refusedNoResponse:
		return "it did not answer."
	}
	return "it does not know this order as one of a keeper of the circle, or the clocks differ."
}

func (r refusalReason) advice() string {
	switch r {
	case refusedByKeeper:
		return "Ask its keeper, or choose another house."
	case refusedTooSoon:
		return "Try again in ten minutes."
	}
	return "Look at redhen status, then try again."
}

// Summary describes in one sentence whether the circle kept working during the simulated outage.
func (r Report) Summary(w *i18n.Translator) string {
	switch {
	case !r.WentOffline:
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
