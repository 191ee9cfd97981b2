package web

import (
	"context"
	"errors"
	"net/http"

	"redhen/appliance/account"
	"redhen/appliance/account/cookie"
	"redhen/appliance/frontend/page"
)

// serveWithSession calls fn for a request that has been authenticated, and may have no session. A
// client can take days to send a body, so reading it fails once the session has ended. The client is
// sent to the login page if fn returns [account.ErrInvalidSession].
func (s *Server) serveWithSession(q *page.Request, fn page.Handler) {
	if q.UserSession.Account != "" && q.R.Body != http.NoBody {
		ctx, cancel := context.WithCancel(q.R.Context())
		defer cancel()
		token, _ := cookie.SessionToken(q.R) // the session came from this cookie
		q.R = q.R.WithContext(ctx)
		q.R.Body = account.NewCheckedBody(q.R.Body, func() error {
			_, err := s.cfg.SessionService.VerifySession(token)
			if err != nil {
				cancel() // FormValue hides the error from the handler, which must still commit nothing
			}
			return err
		})
	}
	q.Serve(func(q *page.Request) error {
		err := fn(q)
		if errors.Is(err, account.ErrInvalidSession) {
			q.RedirectToLogin()
			return nil
		}
		return err
	})
}
