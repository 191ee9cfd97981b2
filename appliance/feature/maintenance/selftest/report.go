package selftest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"redhen/appliance/i18n"
)

// Part is a component of a box for which a report has one line.
type Part string

// The parts of a box.
const (
	PartBoard    Part = "board"
	PartNetwork  Part = "network"
	PartRadio    Part = "radio"
	PartClock    Part = "clock"
	PartDisk     Part = "disk"
	PartFlush    Part = "flush"
	PartSpeed    Part = "speed"
	PartPower    Part = "power"
	PartHeat     Part = "heat"
	PartSlot     Part = "slot"
	PartWatchdog Part = "watchdog"
)

// Parts returns all parts in the order in which they are checked.
func Parts() []Part {
	return []Part{PartBoard, PartNetwork, PartRadio, PartClock, PartDisk, PartFlush, PartSpeed, PartPower, PartHeat, PartSlot, PartWatchdog}
}

// Title returns the name of the part in the language of tr.
func (p Part) Title(tr *i18n.Translator) string { return tr.Translate("selftest.part." + string(p)) }

// Verdict is the outcome of checking a part.
type Verdict string

// The verdicts.
const (
	OK       Verdict = "ok"
	Problem  Verdict = "problem"
	NotTried Verdict = "not-tried"
)

// Title returns the name of the verdict in the language of tr.
func (v Verdict) Title(tr *i18n.Translator) string {
	return tr.Translate("selftest.verdict." + string(v))
}

// Result is one line of a report.
type Result struct {
	Part       Part     `json:"part"`
	Verdict    Verdict  `json:"verdict"`
	MessageKey string   `json:"message"`
	Args       []string `json:"args,omitempty"`    // alternating names and values for the message
	AdviceKey  string   `json:"advice,omitempty"`  // the message that says what to do about a problem
	Details    []string `json:"details,omitempty"` // technical facts, in English
}

func passed(p Part, key string, args ...any) Result { return newResult(p, OK, key, "", args) }
func notTried(p Part, key string) Result            { return newResult(p, NotTried, key, "", nil) }

func problem(p Part, key, adviceKey string, args ...any) Result {
	return newResult(p, Problem, key, adviceKey, args)
}

func newResult(p Part, v Verdict, key, adviceKey string, args []any) Result {
	r := Result{Part: p, Verdict: v, MessageKey: key, AdviceKey: adviceKey}
	for _, a := range args {
		r.Args = append(r.Args, fmt.Sprint(a))
	}
	return r
}

// with returns r with more technical details.
func (r Result) with(details ...string) Result {
	r.Details = append(r.Details, details...)
	return r
}

// Message says what the check found.
func (r Result) Message(tr *i18n.Translator) string {
	args := make([]any, len(r.Args))
	for i, a := range r.Args {
		args[i] = a
	}
	return tr.Translate(r.MessageKey, args...)
}

// Advice names the one thing to do about a problem. It is empty for other verdicts.
func (r Result) Advice(tr *i18n.Translator) string {
	if r.AdviceKey == "" {
		return ""
	}
	return tr.Translate(r.AdviceKey)
}

// Report is the outcome of a test, as far as the test has come.
type Report struct {
	Full           bool      `json:"full,omitempty"`
	Running        bool      `json:"-"`
	StartedAt      time.Time `json:"started"`
	Release        string    `json:"release,omitempty"`
	Results        []Result  `json:"results,omitempty"` // in the order of [Parts]
	KernelLogRead  bool      `json:"kernelRead,omitempty"`
	KernelWarnings []string  `json:"kernel,omitempty"` // anonymized, from all boots of the test
	SystemFiles    string    `json:"files,omitempty"`  // in the format of board/boardtest/trees
}

// resultOf returns the result for a part, or the zero value if the part has none yet.
func (r Report) resultOf(p Part) Result {
	if i := slices.IndexFunc(r.Results, func(r Result) bool { return r.Part == p }); i >= 0 {
		return r.Results[i]
	}
	return Result{}
}

// ProblemCount returns the number of parts that have a problem.
func (r Report) ProblemCount() (n int) {
	for _, result := range r.Results {
		if result.Verdict == Problem {
			n++
		}
	}
	return n
}

// Summary says in one sentence which part is being checked, how many problems were found, or that
// the test was interrupted.
func (r Report) Summary(tr *i18n.Translator) string {
	if i := slices.IndexFunc(Parts(), func(p Part) bool { return r.resultOf(p).Verdict == "" }); r.Running && i >= 0 {
		return tr.Translate("selftest.running", "part", Parts()[i].Title(tr))
	}
	if n := r.ProblemCount(); n > 0 {
		return tr.Translate("selftest.problems", "n", n)
	}
	if slices.ContainsFunc(r.Results, func(result Result) bool { return result.MessageKey == "selftest.skip.stopped" }) {
		return tr.Translate("selftest.skip.stopped")
	}
	return tr.Translate("selftest.no-problems")
}

// Overview returns the report without its appendices, as English text.
func (r Report) Overview() string {
	var b strings.Builder
	tr, kind := i18n.English(), "Quick"
	if r.Full {
		kind = "Full"
	}
	fmt.Fprintf(&b, "%s self-test of redhen, release %s, started %s UTC\n%s\n\n", kind, cmp.Or(r.Release, "unknown"), r.StartedAt.UTC().Format(time.DateTime), r.Summary(tr))
	for _, result := range r.Results {
		fmt.Fprintf(&b, "%-10s %s: %s\n", result.Verdict.Title(tr), result.Part.Title(tr), result.Message(tr))
		if advice := result.Advice(tr); advice != "" {
			fmt.Fprintf(&b, "%10s What to do: %s\n", "", advice)
		}
		for _, d := range result.Details {
			fmt.Fprintf(&b, "%10s - %s\n", "", d)
		}
	}
	return b.String()
}

// systemFilesHeading begins the last section of a report. The heading is a comment in the format of
// board/boardtest/trees, so that the section can be saved as a fixture.
const systemFilesHeading = "# Files from /sys and /proc, without serial numbers\n"

// Text returns the whole report as English text.
func (r Report) Text() string {
	warnings := cmp.Or(strings.Join(r.KernelWarnings, "\n"), "(none)")
	if !r.KernelLogRead {
		warnings = "(redhen may not read the kernel log on this system)"
	}
	return r.Overview() + "\n# Kernel warnings\n" + warnings + "\n\n" + systemFilesHeading + r.SystemFiles
}
