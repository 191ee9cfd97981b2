package web

import (
	"net/http"
	"strings"

	"redhen/appliance/circle/handover"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/admin/handoverui"
	"redhen/provision/ident"
)

// mountKeepers serves the pages on which a box gets another keeper.
func (s *Server) mountKeepers() {
	if s.cfg.Torch != nil {
		s.keepers = &handoverui.Pages{Torch: s.cfg.Torch, Proof: NewRule("", 0, nil).Or(s.cfg.Torch.Opens), Terminal: s.cfg.Care.Updates == nil}
		s.mount(s.keepers.Routes())
	}
}

// keeperDeeds are what whoever looks has to do, or to know, about who keeps a box.
func (q *request) keeperDeeds() (list []deed) {
	if q.keepers == nil {
		return nil
	}
	for _, c := range q.keepers.Calls(q.Request) {
		list = append(list, deed{Key: c.Key, Head: c.Head, Text: c.Text, Path: c.Path, Button: c.Button})
	}
	return list
}

// seen takes a page that somebody opens for a sign of life. What a page fetches by itself is none.
func (s *Server) seen(q *page.Request) {
	opened := strings.Contains(q.R.Header.Get("Accept"), "text/html") && q.R.Method != http.MethodHead
	if s.cfg.Torch != nil && opened {
		s.cfg.Torch.Alive(q.Who.Account)
	}
}

// wordless reports whether whoever looks keeps a box, and cannot sign.
func (q *request) wordless() bool {
	acc, err := q.cfg.Circle.Account(q.Who.Name)
	return err == nil && q.IsKeeper() && len(acc.SealedKey) == 0
}

// keepersNow is who keeps what; false where no word comes back, or that is not known.
func (q *request) keepersNow() (handover.State, bool) {
	if q.cfg.Torch == nil {
		return handover.State{}, false
	}
	s, err := q.cfg.Torch.Look()
	return s, err == nil && len(s.Behind) == 0
}

// mayHelp reports whether a link of whoever looks would lead somebody to a new password.
func (q *request) mayHelp(whom ident.AccountID) bool {
	return q.cfg.Torch == nil || q.cfg.Torch.MayHelp(q.Who.Account, whom)
}
