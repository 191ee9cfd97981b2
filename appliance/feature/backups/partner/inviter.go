package partner

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"slices"
	"time"

	"redhen/appliance/feature/backups/store"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/pair"
	"redhen/provision/pair/ticket"
	"redhen/provision/roster"
	"redhen/provision/wire"
)

const (
	// pairingProtocol carries one greeting of the joiner and one of the inviter. The joiner repeats its
	// greeting until the pairing has ended, so neither side keeps anything in a connection.
	pairingProtocol = "/redhen/backup-pairing/1"
	pollInterval    = 2 * time.Second
	greetingTimeout = 20 * time.Second
	maxGreetingSize = 2 << 10
)

// greeting is one side's message in a pairing. It is JSON, so that later releases can add fields.
type greeting struct {
	Stage      Stage       `json:"stage"`
	Name       string      `json:"name,omitempty"`
	Sender     ident.BoxID `json:"sender"`          // the key with which this side would send
	RoomBytes  int64       `json:"room,omitempty"`  // the room at this side
	Store      Endpoint    `json:"store,omitzero"`  // set if there is room, and by the inviter
	WantsRoom  bool        `json:"wants,omitempty"` // from the inviter
	StoredID   string      `json:"id,omitempty"`    // from the inviter
	IsReadOnly bool        `json:"read,omitempty"`  // from the joiner
	IsBlank    bool        `json:"blank,omitempty"` // from a joiner that is in no circle
}

func (g greeting) write(w io.Writer) error {
	raw, _ := json.Marshal(g) // a greeting can always be encoded
	return wire.WriteFrame(w, raw)
}

// readGreeting reads a greeting, and checks or cleans all that it says.
func readGreeting(r io.Reader) (g greeting, err error) {
	raw, err := wire.ReadFrame(r, maxGreetingSize)
	if err == nil {
		err = json.Unmarshal(raw, &g)
	}
	if err != nil || g.Sender.PublicKey() == nil || g.RoomBytes < 0 {
		return g, cmp.Or(err, errMalformed)
	}
	if g.Name = roster.NormalizeName(g.Name); roster.ValidateName(g.Name) != nil {
		g.Name = ""
	}
	if g.RoomBytes > 0 || g.Store.Box != "" {
		t, err := ticket.New(g.Store.Box, ticket.NewSecret(), g.Store.Addrs, g.Store.Relay) // omits unusable addresses
		g.Store = endpointOf(t, g.Store.Address)
		return g, err
	}
	g.Store = Endpoint{}
	return g, nil
}

// Offer describes the ticket for a new partner.
type Offer struct {
	QuotaBytes int64  // the room at this box; it may be 0 with WantsRoom
	WantsRoom  bool   // this circle wants to store its own backups at the partner's
	IsGift     bool   // the ticket lasts as long as that of any gift, and is approved in advance
	Name       string // replaces the name that the partner gives
}

// Offer issues a ticket for a new partner of a box in a circle. Only the result contains the ticket's secret.
func (s *Service) Offer(ctx context.Context, o Offer) (ticket.Ticket, error) {
	if o.QuotaBytes != 0 || !o.WantsRoom {
		if err := s.checkRoom(o.QuotaBytes, 0); err != nil {
			return ticket.Ticket{}, err
		}
	}
	p := Pairing{QuotaBytes: o.QuotaBytes, WantsRoom: o.WantsRoom, IsGift: o.IsGift, PartnerName: o.Name}
	return s.issue(ctx, ticket.KindBackup, pairing{Pairing: p, IsPreapproved: o.IsGift})
}

// OfferRestore issues a ticket for a backup that this box stores. Its approval replaces the sending
// key and suspends pruning, unless the holder asks only to read.
func (s *Service) OfferRestore(ctx context.Context, storedID string) (ticket.Ticket, error) {
	st := s.snapshot()
	c := st.client(storedID)
	if c == nil {
		return ticket.Ticket{}, ErrUnknown
	}
	return s.issue(ctx, ticket.KindRestore, pairing{Pairing: Pairing{IsRestore: true, PartnerName: c.Name, QuotaBytes: c.QuotaBytes}, StoredID: c.ID})
}

func (s *Service) issue(ctx context.Context, kind ticket.Kind, p pairing) (ticket.Ticket, error) {
	t := ticket.Ticket{InviterID: s.storingKey().BoxID(), Secret: ticket.NewSecret()}
	p.ID, p.Guest, p.IsInviter, p.Stage, p.Expires = t.ID(), guestKey(t).BoxID(), true, StageConnecting, time.Now().Add(TicketTTL)
	if p.StoredID = cmp.Or(p.StoredID, newStoredID(p.ID)); p.IsGift {
		p.Expires = time.Now().Add(pair.GiftTicketTTL)
	}
	if err := s.update(func(st *state) error { return st.addPairing(p) }); err != nil {
		return ticket.Ticket{}, err
	}
	e, err := s.ownEndpoint(ctx)
	if err == nil {
		t, err = ticket.New(e.Box, t.Secret, e.Addrs, e.Relay)
	}
	if t.Kind = kind; err != nil {
		return ticket.Ticket{}, cmp.Or(err, s.Cancel(p.ID))
	}
	return t, nil
}

// newStoredID returns the ID of the backups that a pairing creates.
func newStoredID(pairingID string) string { return pairingID[:storedIDLength] }

// servePairing answers a joiner's greeting.
func (s *Service) servePairing(h *host, guest ident.BoxID, stream p2p.Stream) {
	stream.SetDeadline(time.Now().Add(greetingTimeout))
	theirs, err := readGreeting(stream)
	if err != nil {
		return
	}
	own := greeting{Name: s.cfg.Name(), Store: h.endpoint()}
	err = s.update(func(st *state) (err error) {
		i := slices.IndexFunc(st.Pairings, func(p pairing) bool { return p.Guest == guest })
		if i < 0 {
			return ErrNotWaiting
		}
		p := &st.Pairings[i]
		if p.Stage == StageConnecting { // the first box to present the ticket uses it up
			p.Sender, p.IsReadOnly = theirs.Sender, p.IsRestore && theirs.IsReadOnly
			p.PartnerName = cmp.Or(p.PartnerName, theirs.Name, theirs.Sender.Short())
			p.meet(h.Self(), p.Sender)
		}
		if own.Sender = s.sendingKey(p.ID).BoxID(); p.Sender != "" && p.Sender != theirs.Sender {
			own.Stage = StageUsed
			return nil
		}
		if p.Stage == StageApproved && theirs.Stage == StageApproved {
			err = s.finishAsInviter(st, p, theirs)
		}
		own.Stage, own.RoomBytes, own.WantsRoom, own.StoredID = p.Stage, p.QuotaBytes, p.WantsRoom, p.StoredID
		return err
	})
	if err == nil {
		_ = own.write(stream) // the joiner asks again
	}
}

// finishAsInviter grants what both sides have approved.
func (s *Service) finishAsInviter(st *state, p *pairing, theirs greeting) error {
	p.end(StageDone)
	switch c := st.client(p.StoredID); {
	case p.IsRestore && c == nil, st.hasKey(p.Sender, p.StoredID):
		p.end(StageCancelled)
		return nil
	case p.IsRestore && !p.IsReadOnly:
		c.Key, c.NextKey, p.IsUnsaved = p.Sender, "", theirs.IsBlank
		return s.holdingOf(*c).use((*store.Dir).SuspendPruning)
	case !p.IsRestore && p.QuotaBytes > 0:
		st.Clients = append(st.Clients, client{ID: p.StoredID, Name: p.PartnerName, QuotaBytes: p.QuotaBytes, Key: p.Sender, PairedAt: time.Now()})
	}
	if p.WantsRoom && theirs.RoomBytes > 0 {
		p.ReturnBytes, p.IsUnsaved = theirs.RoomBytes, true
		p.Target = &Remote{Store: theirs.Store, StoredID: p.StoredID, Seed: s.sendingKey(p.ID).Seed()}
	}
	return nil
}
