package account

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/rand/v2"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// maxSessionID bounds the numbers of sessions; as milliseconds it is 70 minutes.
const maxSessionID = 1 << 22

// sessionID tells a session from the others of its account, and stays when it is renewed: a
// log-out also ends what a copy of the token has become. It is no secret.
//
// Boxes of level 1 refuse a token with one more field, so the number is the milliseconds by which
// the token ends before SessionLifetime. Their own tokens end on the dot, and are numbered by a hash.
func (c sessionClaims) sessionID() uint32 {
	if shortfall := SessionLifetime.Milliseconds() - (c.Expires - c.Issued); 0 < shortfall && shortfall <= maxSessionID {
		return uint32(shortfall)
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d %s", c.IssuingBox, c.Issued, c.Host))
	return 1 + binary.BigEndian.Uint32(sum[:])%maxSessionID
}

// newSessionID draws the number of a new session: not that of one which was ended.
func (a *Authenticator) newSessionID(id ident.AccountID) (n uint32) {
	for range 4 {
		n = 1 + rand.Uint32N(maxSessionID)
		revoked := false
		if err := a.readCircleState(func(v circlestate.View) { revoked = a.cfg.Revocations.IsRevoked(v, id, n, a.cfg.CircleTime()) }); err != nil || !revoked {
			break
		}
	}
	return n
}

// Logout ends the session of a token, and no other: here at once, whatever the clock of this
// box makes of the token. False says that other boxes hear of it only when they are in reach.
func (a *Authenticator) Logout(ctx context.Context, token string) (everywhere bool) {
	c, err := decodeToken(token)
	if err != nil || !a.isCircleBox(c.IssuingBox) {
		return true // it opens nothing
	}
	return a.cfg.Revocations.Revoke(ctx, c.Account, c.sessionID(), a.cfg.CircleTime())
}
