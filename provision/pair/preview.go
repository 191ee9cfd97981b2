package pair

import (
	"context"
	"errors"
	"time"

	"redhen/provision/p2p/p2papi"
)

// TicketPreview describes the circle that an invitation (ticket) is for.
type TicketPreview struct {
	CircleName     string
	InviterBoxName string // name of the inviter's box
	CircleInfo     CircleInfo
}

// PreviewTicket asks the inviting box which circle the invitation j.Ticket is for, and tries each
// route to that box once, or for two minutes if a directory answers. It reveals nothing about this
// box except its public key and addresses. No user is prompted, and the invitation stays valid. If
// the invitation is not valid any more, the error is a *RefusalError.
func PreviewTicket(ctx context.Context, j Joiner) (TicketPreview, error) {
	j.Application = JoinApplication{} // do not ask about any account
	targets := j.dialTargets()
	defer func() {
		for _, t := range targets {
			j.Host.DisconnectPairingPartner(t)
		}
	}()
	ctx, cancel := context.WithTimeout(ctx, findInviterTimeout)
	defer cancel()
	for n := 0; ; n++ {
		preview, err := j.fetchPreview(ctx, targets[n%len(targets)])
		if r := asRefusal(err); err == nil || ctx.Err() != nil || r != nil && r.Code != CodeInviterBusy {
			return preview, err
		}
		if n+1 >= len(targets) && !j.waitForDirectory(ctx) {
			return preview, err
		}
	}
}

func (j *Joiner) fetchPreview(ctx context.Context, target p2papi.PairingTarget) (TicketPreview, error) {
	s, err := j.openStream(ctx, target)
	if err != nil {
		return TicketPreview{}, err
	}
	defer s.Reset()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	s.SetDeadline(time.Now().Add(messageTimeout))
	c, tr, err := j.exchangeHello(s)
	if err != nil {
		return TicketPreview{}, err
	}
	g, err := j.requestCircleInfo(s, c, tr, deriveProofKey(j.Ticket.Secret))
	return TicketPreview{CircleName: c.CircleName, InviterBoxName: c.InviterBoxName, CircleInfo: g}, err
}

// openStream connects to the inviter and opens a stream of the pairing protocol. The stream may use
// a public relay, over which the inviter describes its circle or refuses the ticket, but admits
// no box.
func (j *Joiner) openStream(ctx context.Context, target p2papi.PairingTarget) (p2papi.Stream, error) {
	dialCtx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	if err := j.Host.ConnectPairingPartner(dialCtx, target); err != nil && !errors.Is(err, p2papi.ErrOnlyPublicRelay) {
		return nil, err
	}
	return j.Host.Open(dialCtx, target.Box, ProtocolID)
}
