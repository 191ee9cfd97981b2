package web

import (
	"net/http"

	"redhen/appliance/account"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// Notices returns what of a person's first page must reach them in their app, in the language of the request's context.
func (s *Server) Notices(r *http.Request, who ident.AccountID, login string) (list []status.Notice, _ error) {
	q := &request{s, s.site.Request(nil, r)} // no page is written
	q.Who = account.Session{Account: who, Name: login}
	q.Speak(i18n.In(r.Context()))
	report, err := s.cfg.Status.Report(q.R.Context())
	if err != nil {
		return nil, err
	}
	deeds, told := q.matters(report)
	for _, d := range deeds {
		list = append(list, status.Notice{Key: d.Key, Head: d.Head, Text: d.Text, Path: d.Path})
	}
	return append(list, report.Notices(told)...), nil
}
