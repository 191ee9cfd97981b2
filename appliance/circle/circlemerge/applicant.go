package circlemerge

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"redhen/appliance/account"
	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/provision/ticket"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// mergeProtocol begins as every talk with a ticket does (pair.OpenTicketStream); one ask and its answer follow.
const mergeProtocol = "/redhen/marry/1"

const (
	maxResponseSize = 256 << 10       // bytes
	requestTimeout  = 2 * time.Minute // a dowry over a slow line, and the circle's decision
	// slowPollInterval is the pause between two asks while keepers here take their time: the invite may be taken back.
	slowPollInterval = time.Minute
)

type requestStep uint8

const (
	stepPreview  requestStep = 1 // with a sketch; nobody is asked anything
	stepApply    requestStep = 2 // with a sketch; a keeper is
	stepTransfer requestStep = 3 // with the dowry of closed records
)

type mergeRequest struct {
	Step     requestStep     `cbor:"1,keyasint"`
	Bundle   []byte          `cbor:"2,keyasint"`
	Proposer ident.AccountID `cbor:"3,keyasint,omitempty"` // asks
	// With handing: people's sealed values, opened, by their names; and where the boxes are.
	VaultValues    map[string][]byte `cbor:"4,keyasint,omitempty"`
	AddressRecords [][]byte          `cbor:"5,keyasint,omitempty"`
}

type mergeResponse struct {
	// RefusalReason is a Hitch. To handing it is given only when it is sure that the dowry is not taken, and never will be.
	RefusalReason string                   `cbor:"1,keyasint,omitempty"`
	OutdatedBoxes []BoxLocation            `cbor:"2,keyasint,omitempty"`
	Preview       circlestate.MergePreview `cbor:"3,keyasint,omitzero"`
	// Accepted: a keeper has said yes. Ready: enough houses are in reach to take the dowry.
	Accepted bool `cbor:"4,keyasint,omitempty"`
	Ready    bool `cbor:"5,keyasint,omitempty"`
}

// errRequestNotAccepted says that the inviter's box was reached, and did not take the call.
var errRequestNotAccepted = errors.New("the call was not taken")

// sendRequest asks the inviter once. An answer with a hitch is an error.
func (r *Coordinator) sendRequest(ctx context.Context, j pair.Joiner, q mergeRequest) (a mergeResponse, words []pair.VerificationWord, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if err := pair.DialInviter(ctx, j); err != nil {
		return a, nil, err
	}
	s, words, err := pair.OpenTicketStream(ctx, j, mergeProtocol)
	if err != nil {
		return a, nil, fmt.Errorf("%w: %w", errRequestNotAccepted, err)
	}
	defer s.Reset()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	s.SetDeadline(time.Now().Add(requestTimeout))
	if err = wire.Write(s, q); err == nil {
		err = wire.Read(s, maxResponseSize, &a)
	}
	switch {
	case err != nil:
	case a.RefusalReason != "" && circlestate.CheckName(a.RefusalReason) == nil:
		err = &RefusedError{Reason: a.RefusalReason, OutdatedBoxes: slices.DeleteFunc(a.OutdatedBoxes, BoxLocation.hasInvalidName)}
	case q.Step != stepTransfer && (a.Preview.Check() != nil || a.Preview.Inviter != j.Ticket.Inviter):
		err = &pair.RefusalError{Code: pair.CodeMalformed}
	}
	return a, words, err
}

// inviterSession is the way to the inviter, which stays open while an engagement holds. It is Run's.
type inviterSession struct {
	attempt     attemptID
	joiner      pair.Joiner
	lastRequest time.Time
	transferred bool
}

func (s *inviterSession) close() {
	if s.attempt != (attemptID{}) {
		pair.DisconnectInviter(s.joiner)
	}
	*s = inviterSession{}
}

// advanceMerge takes the next step of the engagement, at the box that talks with the inviter.
func (r *Coordinator) advanceMerge(ctx context.Context, s *inviterSession) error {
	e, members := r.pendingMerge()
	if !e.IsActive() || s.attempt != attemptOf(e) {
		s.close()
	}
	if !e.IsActive() {
		return nil
	}
	if s.attempt == (attemptID{}) {
		t, err := ticket.Parse(e.Ticket)
		if err != nil {
			return err
		}
		s.attempt, s.joiner = attemptOf(e), pair.Joiner{Host: r.cfg.Host, Ticket: t, Logger: r.log}
	}
	agreed := len(e.BoxesWithoutConsent(members)) == 0
	switch {
	case e.ContactBox != r.self || s.transferred:
		return nil
	case e.FrozenAt != 0:
		return r.transferBundle(ctx, s, e)
	case e.Accepted && !agreed && time.Since(s.lastRequest) < slowPollInterval:
		return nil
	}
	return r.requestApproval(ctx, s, e, agreed)
}

// requestApproval asks for the yes, and closes the records when everybody has said it and the other circle can take them now.
func (r *Coordinator) requestApproval(ctx context.Context, s *inviterSession, e circlestate.PendingMerge, agreed bool) error {
	d, err := r.buildBundle()
	if err != nil {
		return err
	}
	s.lastRequest = time.Now()
	a, words, err := r.sendRequest(ctx, s.joiner, mergeRequest{Step: stepApply, Bundle: wire.MustMarshal(d.Redacted()), Proposer: e.Account})
	r.recordContact(e, words, err)
	switch h := permanentRefusal(err); {
	case h != nil:
		return r.proposeStep(ctx, circlestate.UpdatePendingMerge{Step: circlestate.MergeStepCancel, Ticket: e.Ticket, CancelReason: h.Reason})
	case err != nil || !a.Accepted:
		return err
	case !e.Accepted:
		return r.proposeStep(ctx, circlestate.UpdatePendingMerge{Step: circlestate.MergeStepAccept, Ticket: e.Ticket, Preview: &a.Preview})
	case agreed && a.Ready:
		return r.proposeStep(ctx, circlestate.UpdatePendingMerge{Step: circlestate.MergeStepFreeze, Ticket: e.Ticket})
	}
	return nil
}

// transferBundle gives the closed records to the inviter. They are opened again only by its word that they were refused.
func (r *Coordinator) transferBundle(ctx context.Context, s *inviterSession, e circlestate.PendingMerge) error {
	d, err := r.buildBundle()
	if err != nil {
		return err
	}
	q := mergeRequest{Step: stepTransfer, Bundle: wire.MustMarshal(d), Proposer: e.Account, VaultValues: r.userVaultValues(), AddressRecords: r.cfg.Host.AddrRecords()}
	_, words, err := r.sendRequest(ctx, s.joiner, q)
	r.recordContact(e, words, err)
	if h, refused := errors.AsType[*RefusedError](err); refused {
		r.log.Info("records are refused", "why", h.Reason)
		return r.proposeStep(ctx, circlestate.UpdatePendingMerge{Step: circlestate.MergeStepCancel, Ticket: e.Ticket, CancelReason: h.Reason, ConfirmUnfreeze: true})
	}
	s.transferred = err == nil
	return err
}

func (r *Coordinator) buildBundle() (d circlestate.MergeBundle, err error) {
	err = r.readState(func(v circlestate.View) error {
		d = v.MergeBundle()
		for _, a := range d.Accounts { // the other circle does not know of this one's thefts
			for i, device := range a.AppPasswords {
				if v.IsDigestHashExposed(a.ID, device.ID) {
					a.AppPasswords[i] = account.WithoutDigestHashes(device)
				}
			}
		}
		return nil
	})
	return d, err
}

// userVaultPrefix is the name below which the vault has people's own values.
const userVaultPrefix = "account"

// maxVaultValuesSize bounds the bytes of those that go along.
const maxVaultValuesSize = 512 << 10

// userVaultValues opens what people have had sealed, such as where they are told of trouble.
func (r *Coordinator) userVaultValues() map[string][]byte {
	names, _ := r.cfg.Vault.Names(userVaultPrefix) // without a circle there are none
	opened, size := map[string][]byte{}, 0
	for _, name := range names {
		value, err := r.cfg.Vault.Get(name)
		if size += len(name) + len(value); err != nil || size > maxVaultValuesSize {
			r.log.Warn("a sealed value stays behind", "name", name, "err", err)
			continue
		}
		opened[name] = value
	}
	return opened
}

// vaultValueOwner returns whose value it is.
func vaultValueOwner(name string) ident.AccountID {
	rest, is := strings.CutPrefix(name, userVaultPrefix+"/")
	if id, _, _ := strings.Cut(rest, "/"); is {
		return ident.AccountID(id)
	}
	return ""
}

func (r *Coordinator) recordContact(e circlestate.PendingMerge, words []pair.VerificationWord, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if words == nil && r.lastContact.attempt == attemptOf(e) {
		words = r.lastContact.verificationWords
	}
	r.lastContact = contactResult{attempt: attemptOf(e), verificationWords: words, offline: err != nil, refusal: permanentRefusal(err)}
}
