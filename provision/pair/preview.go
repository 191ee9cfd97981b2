package pair

import (
	"context"
	"time"

	"redhen/provision/p2p"
)

// TicketPreview is where a ticket leads.
type TicketPreview struct {
	CircleName  string // its name
	InviterName string // the name of the inviter's box
	CircleInfo  CircleInfo
}

// PreviewTicket asks the inviter where the ticket leads, each way once. It says nothing of this box but
// its key, nobody is asked anything, and the ticket stays as good as it was. A ticket that is
// good no more is a *Refusal.
func PreviewTicket(ctx context.Context, j Joiner) (TicketPreview, error) {
	j.Application = Application{} // nobody's account is asked about
	targets := j.dialTargets()
	defer func() {
		for _, t := range targets {
			j.Host.DisconnectPartner(t)
		}
	}()
	var lastErr error
	for _, t := range targets {
		preview, err := j.fetchPreview(ctx, t)
		if r := asRefusal(err); err == nil || ctx.Err() != nil || r != nil && r.Code != CodeInviterBusy {
			return preview, err
		}
		lastErr = err
	}
	return TicketPreview{}, lastErr
}

func (j *Joiner) fetchPreview(ctx context.Context, target p2p.PairingTarget) (TicketPreview, error) {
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
	return TicketPreview{CircleName: c.CircleName, InviterName: c.InviterName, CircleInfo: g}, err
}

// openStream opens a stream to the inviter.
func (j *Joiner) openStream(ctx context.Context, target p2p.PairingTarget) (p2p.Stream, error) {
	dialCtx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	if err := j.Host.ConnectPartner(dialCtx, target); err != nil {
		return nil, err
	}
	return j.Host.Open(dialCtx, target.Box, Protocol)
}
