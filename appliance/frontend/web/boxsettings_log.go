package web

import (
	"io"
	"slices"
	"strings"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page"
	"redhen/appliance/system/power"
)

// maxLogLinesOnPage is how many lines each section of the log page shows. The download has all.
const maxLogLinesOnPage = 100

// systemLogBody is the template data of the page that shows a keeper the system log.
type systemLogBody struct {
	Messages, KernelWarnings    string // newest line first
	PreviousOutput, StartReport string
	HasKernelLog, CanRestart    bool
}

func (q *request) handleSystemLogPage() error {
	log, err := page.Get(q.Request, boxapi.GetSystemLog)
	if err != nil {
		return err
	}
	return q.Render("system-log", page.Page{Title: q.Translate("syslog.title"), ActiveTab: "more", Body: systemLogBody{
		Messages: newestFirst(log.Messages), KernelWarnings: newestFirst(log.KernelWarnings),
		PreviousOutput: strings.Join(log.PreviousOutput, "\n"), StartReport: log.StartReport,
		HasKernelLog: log.HasKernelLog, CanRestart: q.cfg.Power.Supports(power.Restart),
	}})
}

// newestFirst joins the last maxLogLinesOnPage lines in reverse order. A blank line separates them,
// because each wraps several times on a phone.
func newestFirst(lines []string) string {
	lines = slices.Clone(lines[max(0, len(lines)-maxLogLinesOnPage):])
	slices.Reverse(lines)
	return strings.Join(lines, "\n\n")
}

func (q *request) handleSystemLogDownload() error {
	log, err := page.Get(q.Request, boxapi.GetSystemLog)
	if err != nil {
		return err
	}
	q.W.Header().Set("Content-Type", "text/plain; charset=utf-8")
	q.W.Header().Set("Content-Disposition", `attachment; filename="redhen-log-`+q.Now().Format("2006-01-02-1504")+`.txt"`)
	io.WriteString(q.W, log.Text()) // fails only if the browser has disconnected
	return nil
}
