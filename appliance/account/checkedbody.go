package account

import (
	"context"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"redhen/raftnode/fsm/circlestate"
)

const (
	// bodyCheckInterval is how often a credential is verified during a long upload.
	bodyCheckInterval = time.Second
	// formBytes is the length of the start of a body in which every read is verified.
	formBytes = 64 << 10
)

// NewCheckedBody returns a request body that withholds the data which arrives after verify has begun
// to fail. Its Read then returns that error. A client can take days to send a body, so the credential
// with which the request began may have been revoked.
func NewCheckedBody(body io.ReadCloser, verify func() error) io.ReadCloser {
	return &checkedBody{ReadCloser: body, verify: verify}
}

type checkedBody struct {
	io.ReadCloser
	verify func() error

	bytesRead  int64
	verifiedAt time.Time
	err        error
}

// Read implements [io.Reader].
func (b *checkedBody) Read(p []byte) (int, error) {
	if b.err != nil {
		return 0, b.err
	}
	n, err := b.ReadCloser.Read(p)
	// The parser of a multipart form stops before the end of the body, so every part of a form counts.
	mayBeForm := b.bytesRead <= formBytes
	b.bytesRead += int64(n)
	if mayBeForm || err == io.EOF || time.Since(b.verifiedAt) >= bodyCheckInterval {
		b.err = b.verify()
		b.verifiedAt = time.Now()
	}
	if b.err != nil {
		return 0, b.err
	}
	return n, err
}

// usedPassword identifies the account password or app password that has authenticated a request.
type usedPassword struct {
	claims passwordTicketClaims // only the account and the app password are set
	hash   [32]byte
}

// usedPasswordKey is the context key of an *atomic.Pointer[usedPassword].
type usedPasswordKey struct{}

// RecheckPasswords returns a handler in which reading a request's body fails with
// [ErrWrongCredentials] once the password that has authenticated the request is revoked or changed.
func (a *Authenticator) RecheckPasswords(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Body != nil && r.Body != http.NoBody {
			used := new(atomic.Pointer[usedPassword])
			r = r.WithContext(context.WithValue(r.Context(), usedPasswordKey{}, used))
			r.Body = NewCheckedBody(r.Body, func() error { return a.recheckPassword(used.Load()) })
		}
		next.ServeHTTP(w, r)
	})
}

// recordUsedPassword tells [Authenticator.RecheckPasswords] which password has authenticated the
// request of ctx. An empty appPasswordID stands for the account password.
func recordUsedPassword(ctx context.Context, user circlestate.Account, appPasswordID string) {
	if used, ok := ctx.Value(usedPasswordKey{}).(*atomic.Pointer[usedPassword]); ok {
		claims := passwordTicketClaims{Account: user.ID, AppPasswordID: appPasswordID}
		hash, _ := claims.passwordHash(user) // the caller has just verified this password
		used.Store(&usedPassword{claims: claims, hash: hash})
	}
}

// recheckPassword returns nil if the user still has the password, or if used is nil.
func (a *Authenticator) recheckPassword(used *usedPassword) error {
	if used == nil {
		return nil
	}
	var user circlestate.Account
	err := a.readCircleState(func(v circlestate.View) { user, _ = v.Account(used.claims.Account) })
	if err != nil {
		return err
	}
	hash, exists := used.claims.passwordHash(user)
	if user.IsRemoved || !exists || hash != used.hash {
		return ErrWrongCredentials
	}
	return nil
}
