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

// maxNumber bounds the numbers of sessions; as milliseconds it is 70 minutes.
const maxNumber = 1 << 22

// number tells a session from the others of its account, and stays when it is renewed: a
// log-out also ends what a copy of the token has become. It is no secret.
//
// Boxes of level 1 refuse a token with one more field, so the number is the milliseconds by which
// the token ends before SessionLife. Their own tokens end on the dot, and are numbered by a hash.
func (c claims) number() uint32 {
	if early := SessionLife.Milliseconds() - (c.Expires - c.Issued); 0 < early && early <= maxNumber {
		return uint32(early)
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d %s", c.Box, c.Issued, c.Host))
	return 1 + binary.BigEndian.Uint32(sum[:])%maxNumber
}

// newNumber draws the number of a new session: not that of one which was ended.
func (a *Accounts) newNumber(id ident.AccountID) (n uint32) {
	for range 4 {
		n = 1 + rand.Uint32N(maxNumber)
		ended := false
		if err := a.look(func(v circlestate.View) { ended = a.cfg.Logouts.Ended(v, id, n, a.cfg.Date()) }); err != nil || !ended {
			break
		}
	}
	return n
}

// Logout ends the session of a token, and no other: here at once, whatever the clock of this
// box makes of the token. False says that other boxes hear of it only when they are in reach.
func (a *Accounts) Logout(ctx context.Context, token string) (everywhere bool) {
	c, err := decodeToken(token)
	if err != nil || !a.ours(c.Box) {
		return true // it opens nothing
	}
	return a.cfg.Logouts.End(ctx, c.Account, c.number(), a.cfg.Date())
}
