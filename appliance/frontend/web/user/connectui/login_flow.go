package connectui

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/fsm/circlestate"
)

// The addresses of the log-in that an app begins; see account.LoginFlow.
const (
	loginFlowPath      = "/index.php/login/v2"
	loginPollPath      = loginFlowPath + "/poll"
	approvalPathPrefix = loginFlowPath + "/flow/"
)

// IsLoginFlowRequest reports whether a request is one of the two that an app sends by itself, for ServeLoginFlow.
// They change nothing and look at no cookie, so they need not come from a page of ours.
func IsLoginFlowRequest(r *http.Request) bool {
	return r.Method == http.MethodPost && (r.URL.Path == loginFlowPath || r.URL.Path == loginPollPath)
}

// IsApprovalPath reports whether the page at a path asks to let an app in.
func IsApprovalPath(path string) bool { return strings.HasPrefix(path, approvalPathPrefix) }

// ServeLoginFlow answers an app. Addresses begin as it came, since apps refuse another scheme; but
// for redhen.local, which is another box in the next house.
func (p *Pages) ServeLoginFlow(q *page.Request) {
	if q.R.URL.Path == loginFlowPath {
		token, link := p.LoginFlows.StartLoginFlow(q.R.UserAgent())
		writeJSON(q, http.StatusOK, map[string]any{
			"poll":  map[string]string{"token": token, "endpoint": q.BaseURL() + loginPollPath},
			"login": q.BaseURL() + approvalPathPrefix + link,
		})
		return
	}
	q.R.Body = http.MaxBytesReader(q.W, q.R.Body, page.MaxFormBytes)
	login, password, err := p.LoginFlows.CollectAppPassword(q.R.FormValue("token"))
	if err != nil { // whatever it is, the app asks again
		writeJSON(q, http.StatusNotFound, []string{})
		return
	}
	writeJSON(q, http.StatusOK, map[string]string{"server": q.BaseURL(), "loginName": login, "appPassword": password})
}

func writeJSON(q *page.Request, status int, v any) {
	q.W.Header().Set("Content-Type", "application/json; charset=utf-8")
	q.W.WriteHeader(status)
	json.NewEncoder(q.W).Encode(v) // it fails when the app has left
}

// approvalBody is the page that asks whether to let an app in.
type approvalBody struct {
	ClientName, UserName string
	Approved             bool // the person has said yes
	Partitioned          bool
	// ReplaceableClients are those that the app may take the place of: all when the account is Full, else
	// those of its name. Instead is the ID of the one that is proposed, empty for none.
	ReplaceableClients []ConnectedClient
	AtLimit            bool
	ReplaceID          string
}

func (p *Pages) handleApprovalPage(q *page.Request) error {
	flow, err := p.LoginFlows.ParseLoginFlow(q.R.PathValue("link"))
	if err != nil && !errors.Is(err, account.ErrCodeExpired) {
		return renderInvalidLink(q, err)
	}
	switch answered, mine, lookupErr := p.AppPasswords.LoginFlowStatus(q.User.LoginName, flow); {
	case lookupErr != nil:
		return lookupErr
	case mine:
		return q.Render("app", page.Page{Title: q.Translate("app.done"), ExtraStylesheet: stylesheet, Body: approvalBody{ClientName: flow.AppName, Approved: true}})
	case answered:
		return renderInvalidLink(q, account.ErrCodeUsed)
	case err != nil:
		return renderInvalidLink(q, err)
	}
	return p.renderApprovalPage(q, flow, q.NewForm())
}

func (p *Pages) renderApprovalPage(q *page.Request, flow account.LoginFlow, f *page.Form) error {
	acc, err := p.Accounts.Account(q.User.LoginName)
	if err != nil {
		return err
	}
	b := approvalBody{ClientName: flow.AppName, UserName: page.FullName(acc), Partitioned: p.Accounts.Partitioned() && !f.Failed(), AtLimit: len(acc.AppPasswords) >= circlestate.MaxAppPasswords}
	all := ListConnectedClients(q, acc)
	b.ReplaceableClients = slices.DeleteFunc(slices.Clone(all), func(d ConnectedClient) bool { return d.Name != flow.AppName })
	// Who has several of one name has said before that they are different ones.
	if len(b.ReplaceableClients) == 1 || b.AtLimit && len(b.ReplaceableClients) > 0 {
		b.ReplaceID = b.ReplaceableClients[0].ID
	}
	if b.AtLimit {
		b.ReplaceableClients = all
	}
	if chosen, sent := f.Values["instead"]; sent {
		b.ReplaceID = chosen
	}
	return q.Render("app", page.Page{Title: q.Translate("app.title"), ExtraStylesheet: stylesheet, Form: f, Body: b})
}

func (p *Pages) handleApproveClient(q *page.Request) error {
	flow, err := p.LoginFlows.ParseLoginFlow(q.R.PathValue("link"))
	if err != nil {
		return renderInvalidLink(q, err)
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	// Where there is no room, the page that follows asks who is to make it.
	switch err := p.AppPasswords.ApproveLoginFlow(q.R.Context(), q.User.LoginName, flow, f.Get("instead")); {
	case err == nil, errors.Is(err, account.ErrCodeUsed), isRefusedWith(err, circlestate.LimitReached):
		q.Redirect(q.R.URL.Path)
		return nil
	default:
		return q.RenderFormError(f, err, func(f *page.Form) error { return p.renderApprovalPage(q, flow, f) })
	}
}

// renderInvalidLink says why a link lets nobody in.
func renderInvalidLink(q *page.Request, cause error) error {
	status, title := http.StatusGone, q.Translate("app.used")
	switch {
	case errors.Is(cause, account.ErrCodeExpired):
		title = q.Translate("app.late")
	case errors.Is(cause, account.ErrCodeMalformed):
		status, title = http.StatusNotFound, q.Translate("app.part")
	}
	q.W.WriteHeader(status)
	return q.Render("message", page.Page{Title: title, Body: page.Message{Title: title, Text: q.Translate("app.again")}})
}
