package servicesui

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"time"

	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/serviceapi"
	"redhen/appliance/feature/services/settingtext"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/circlestate"
)

const hostingPath = "/hosting"

// ProgramRoutes returns the pages on which managers install and operate hosted services, and on which
// the keeper allows them to run on this box.
func (p *Pages) ProgramRoutes() page.Routes {
	const one = pagePath + "/{service}"
	return page.Routes{
		Cards: page.Cards{page.CardsKeeper: p.hostingCards, page.CardsOther: p.installations.failureCards},
		Authenticated: map[string]page.Handler{
			"GET " + installPath:            p.handleInstallPage,
			"POST " + installPath:           func(q *page.Request) error { return p.handleForm(q, service.Service{}) },
			"GET " + one + "/settings":      p.withHosted(p.handleSettingsPage),
			"POST " + one + "/settings":     p.withHosted(p.handleForm),
			"GET " + one + "/progress":      p.handleProgress,
			"POST " + one + "/progress":     p.handleCancel,
			"GET /live" + one + "/progress": p.handleLiveProgress,
			"GET /live" + one:               p.withHosted(p.handleLiveStatus),
			"POST " + one + "/stop":         page.WithCommitTimeout(handleStop(true, "program.stopped")),
			"POST " + one + "/start":        page.WithCommitTimeout(handleStop(false, "program.started")),
			"GET " + one + "/history":       p.withHosted(handleHistory),
			"POST " + one + "/history":      page.WithCommitTimeout(page.WithForm(handleGoBack)),
			"GET " + one + "/data":          handleDownload,
			"GET " + one + "/export":        handleExport,
			"GET " + one + "/upload":        p.withHosted(handleUploadPage),
			"POST " + one + "/upload":       p.withHosted(handleUpload),
			"POST " + one + "/keep":         page.WithCommitTimeout(page.WithForm(handleKeep)),
			"GET " + one + "/log":           p.handleLog,
			"GET " + one + "/command":       p.withHosted(func(q *page.Request, s service.Service) error { return renderCommand(q, q.NewForm(), s, nil) }),
			"POST " + one + "/command":      p.withHosted(handleCommand),
		},
		BoxKeeper: map[string]page.Handler{
			"GET " + hostingPath:                 func(q *page.Request) error { return p.renderHosting(q, q.NewForm()) },
			"GET " + hostingPath + "/{service}":  func(q *page.Request) error { return p.renderHosting(q, q.NewForm()) },
			"POST " + hostingPath + "/{service}": page.WithForm(p.handleAnswer),
		},
	}
}

// withHosted passes fn the hosted service that the path names, if the user manages it.
func (p *Pages) withHosted(fn func(*page.Request, service.Service) error) page.Handler {
	return func(q *page.Request) error {
		s, err := p.Services.Lookup(q.UserSession.Account, q.R.PathValue("service"))
		if err != nil {
			return err
		} else if !s.IsHosted() {
			return i18n.NewError("program.error.not-hosted")
		}
		return fn(q, s)
	}
}

// programStatus is the template data for the status of a hosted service.
type programStatus struct {
	*service.ProgramOverview
	Service    string
	AsksKeeper bool // the user keeps this box, which could host the service
}

func newProgramStatus(q *page.Request, name string, o *service.ProgramOverview) programStatus {
	return programStatus{o, name, slices.ContainsFunc(hostingOf(q), func(h service.HostingOverview) bool { return h.Name == name && h.CanBeAllowed() })}
}

// CanMove reports whether one box runs the program and another could take over.
func (s programStatus) CanMove() bool {
	return s.IsRunning && slices.ContainsFunc(s.Boxes, func(b service.BoxOverview) bool { return b.State == "ready" })
}

// HasFailed reports whether the program runs nowhere because it has failed.
func (s programStatus) HasFailed() bool {
	return !s.IsRunning && slices.ContainsFunc(s.Boxes, func(b service.BoxOverview) bool { return b.State == "failed" })
}

func (p *Pages) handleLiveStatus(q *page.Request, s service.Service) error {
	return q.ServeLiveFragment("service", "program-status", func() (any, <-chan struct{}, error) {
		now, err := p.Services.Lookup(q.UserSession.Account, s.Name)
		if err != nil || !now.IsHosted() {
			return nil, nil, err
		}
		return newProgramStatus(q, s.Name, p.Services.DescribeProgram(q.R.Context(), now)), nil, nil
	})
}

func handleStop(isStopped bool, doneKey string) page.Handler {
	return func(q *page.Request) error {
		return update(q, q.R.PathValue("service"), service.ProgramSettings{IsStopped: &isStopped}, doneKey)
	}
}

// toolBody is the template data of the pages below a hosted service.
type toolBody struct {
	Service    string
	Snapshots  []service.Snapshot
	Chosen     *service.Snapshot // to which the user is about to go back
	Outputs    []service.Output
	Containers []circlestate.Container // in which a command can run
	FormatTime func(time.Time) string

	LogOf      string   // the container whose log is shown, or empty for all
	LogChoices []string // the names of the containers, if there are several
}

func renderTool(q *page.Request, template, titleKey string, f *page.Form, body toolBody) error {
	body.Service, body.FormatTime = q.R.PathValue("service"), q.FormatTime
	return q.Render(template, page.Page{Title: q.Translate(titleKey), ActiveTab: "more", Form: f, Body: body, IsWide: template != "program-history", ExtraStylesheet: "programs.css"})
}

func handleHistory(q *page.Request, s service.Service) error {
	chosen := q.R.URL.Query().Get("snapshot")
	list, err := page.Do(q, serviceapi.ListSnapshots, serviceapi.SnapshotListRequest{Service: s.Name, Snapshot: chosen})
	if err != nil {
		return err
	}
	body := toolBody{Snapshots: list}
	if chosen != "" {
		body.Chosen = &list[0]
	}
	return renderTool(q, "program-history", "program.history", nil, body)
}

func handleGoBack(q *page.Request, f *page.Form) error {
	name := q.R.PathValue("service")
	in := serviceapi.RollBackRequest{Service: name, Snapshot: f.Get("snapshot"), KeepsSecrets: f.Get("keep-secrets") != ""}
	chosen, err := page.Do(q, serviceapi.RollBackService, in)
	if err != nil {
		return err
	}
	return q.RedirectWithMessage(pagePath+"/"+name, q.Translate("program.went-back", "when", q.FormatTime(chosen.Time)))
}

func handleDownload(q *page.Request) error {
	in := serviceapi.SnapshotRequest{Service: q.R.PathValue("service"), Snapshot: q.R.URL.Query().Get("snapshot")}
	archive, err := page.Do(q, api.Op[serviceapi.SnapshotRequest, http.Handler](serviceapi.DownloadServiceData), in)
	if err == nil {
		archive.ServeHTTP(q.W, q.R)
	}
	return err
}

func (p *Pages) handleLog(q *page.Request) error {
	in := serviceapi.LogRequest{Service: q.R.PathValue("service"), Container: q.R.URL.Query().Get("container")}
	logs, err := page.Do(q, serviceapi.GetServiceLog, in)
	if err != nil {
		return err
	}
	slices.Reverse(logs)
	body := toolBody{Outputs: logs, LogOf: in.Container}
	if s, err := p.Services.Lookup(q.UserSession.Account, in.Service); err == nil && s.IsHosted() && len(s.Program.Sides) > 0 {
		for _, c := range s.Program.Containers() {
			body.LogChoices = append(body.LogChoices, c.Name)
		}
	}
	return renderTool(q, "program-log", "program.log", nil, body)
}

func renderCommand(q *page.Request, f *page.Form, s service.Service, outputs []service.Output) error {
	return renderTool(q, "program-command", "program.command", f, toolBody{Outputs: outputs, Containers: s.Program.Containers()})
}

func handleCommand(q *page.Request, s service.Service) error {
	return page.WithForm(func(q *page.Request, f *page.Form) error {
		out, err := runCommand(q, f, s.Name)
		if err != nil {
			return q.RenderFormError(f, err, func(f *page.Form) error { return renderCommand(q, f, s, nil) })
		}
		return renderCommand(q, f, s, []service.Output{out})
	})(q)
}

func runCommand(q *page.Request, f *page.Form, name string) (service.Output, error) {
	args, err := settingtext.Command(f.Get("command"))
	if err != nil {
		return service.Output{}, err
	}
	return page.Do(q, serviceapi.ExecInService, serviceapi.ExecRequest{Service: name, Args: args, Container: f.Get("container")})
}

// hostingOf returns the hosted services if the user keeps this box. It asks no other box.
func hostingOf(q *page.Request) []service.HostingOverview {
	if !q.IsKeeperOfThisBox() {
		return nil
	}
	list, _ := page.Get(q, serviceapi.ListHosting) // after an error, the next page asks again
	return list
}

// hostingCards tells the keeper about each service that waits for an answer.
func (p *Pages) hostingCards(q *page.Request, _ status.Report) (cards []page.ActionCard) {
	if p.CanTurnOnHosting {
		return hostingSetupCards(q)
	}
	for _, h := range hostingOf(q) {
		if h.AwaitsAnswer() {
			cards = append(cards, page.ActionCard{
				Key: "hosting " + h.Name, Heading: q.Translate("hosting.ask", "service", h.Name), Text: q.Translate("hosting.card"),
				Urgency:    page.UrgencyWaiting,
				ButtonPath: hostingPath + "/" + h.Name, ButtonLabel: q.Translate("action-card.answer"),
			})
		}
	}
	return cards
}

// hostingPage is the template data for the keeper's list of programs.
type hostingPage struct {
	Programs  []hostingRow
	CanTurnOn bool // see [Pages.CanTurnOnHosting]
}

// hostingRow is the template data for one service on the keeper's pages.
type hostingRow struct {
	service.HostingOverview
	ManagerList, Memory, Disk string
}

// renderHosting asks for consent to the service that the path names, or else lists all.
func (p *Pages) renderHosting(q *page.Request, f *page.Form) error {
	list, err := page.Get(q, serviceapi.ListHosting)
	if err != nil {
		return err
	}
	var rows []hostingRow
	names := q.UserNames()
	for _, h := range list {
		managers := slices.Clone(h.Managers)
		for i, id := range h.ManagerIDs {
			managers[i] = cmp.Or(names[id], managers[i])
		}
		row := hostingRow{h, q.Translator.JoinList(managers), settingtext.FormatMiB(h.MemoryMiB), settingtext.FormatMiB(h.DiskMiB)}
		rows = append(rows, row)
		if h.Name == q.R.PathValue("service") && !p.CanTurnOnHosting {
			return q.Render("hosting-consent", page.Page{Title: q.Translate("hosting.ask", "service", h.Name), ActiveTab: "more", Form: f, Body: row})
		}
	}
	body := hostingPage{Programs: rows, CanTurnOn: p.CanTurnOnHosting}
	return q.Render("hosting", page.Page{Title: q.Translate("hosting.title"), ActiveTab: "more", Form: f, Body: body, ExtraStylesheet: "programs.css"})
}

func (p *Pages) handleAnswer(q *page.Request, f *page.Form) (err error) {
	name, doneKey := q.R.PathValue("service"), "hosting.allowed"
	if f.Get("do") == "withdraw" {
		doneKey, err = "hosting.withdrawn", page.Run(q, serviceapi.WithdrawHosting, serviceapi.WithdrawHostingRequest{Service: name})
	} else {
		memory, _ := strconv.Atoi(f.Get("memory")) // the page has written both numbers
		disk, _ := strconv.Atoi(f.Get("disk"))
		err = page.Run(q, serviceapi.AllowHosting, serviceapi.AllowHostingRequest{Service: name, MemoryMiB: memory, DiskMiB: disk})
	}
	if err != nil {
		return q.RenderFormError(f, err, func(f *page.Form) error { return p.renderHosting(q, f) }, "password")
	}
	next := hostingPath
	if _, err := p.Services.Lookup(q.UserSession.Account, name); err == nil {
		next = pagePath + "/" + name
	}
	return q.RedirectWithMessage(next, q.Translate(doneKey, "service", name))
}
