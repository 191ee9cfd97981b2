package web

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/account/cookie"
	"redhen/appliance/frontend/page"
)

// uploadCheckInterval is how often the session is verified during a long upload.
const uploadCheckInterval = time.Second

// serveWithSession calls fn for a request that has been authenticated, and may have no session. A
// client can take days to send a body, so reading it fails once the session has ended. The client is
// sent to the login page if fn returns [account.ErrInvalidSession].
func (s *Server) serveWithSession(q *page.Request, fn page.Handler) {
	if q.UserSession.Account != "" && q.R.Body != http.NoBody {
		ctx, cancel := context.WithCancel(q.R.Context())
		defer cancel()
		token, _ := cookie.SessionToken(q.R) // the session came from this cookie
		q.R = q.R.WithContext(ctx)
		q.R.Body = &sessionBody{ReadCloser: q.R.Body, verify: func() error {
			_, err := s.cfg.SessionService.VerifySession(token)
			if err != nil {
				cancel() // FormValue hides the error from the handler, which must still commit nothing
			}
			return err
		}}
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

// sessionBody is a request body that withholds the data which arrives after the session has ended.
type sessionBody struct {
	io.ReadCloser
	verify func() error

	bytesRead  int64
	verifiedAt time.Time
	err        error
}

// Read implements [io.Reader].
func (b *sessionBody) Read(p []byte) (int, error) {
	if b.err != nil {
		return 0, b.err
	}
	n, err := b.ReadCloser.Read(p)
	// The parser of a multipart form stops before the end of the body, so every part of a form counts.
	mayBeForm := b.bytesRead <= page.MaxFormBytes
	b.bytesRead += int64(n)
	if mayBeForm || err == io.EOF || time.Since(b.verifiedAt) >= uploadCheckInterval {
		b.err = b.verify()
		b.verifiedAt = time.Now()
	}
	if b.err != nil {
		return 0, b.err
	}
	return n, err
}
