package circlemerge

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/account/vault"
	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/provision/pair/ticket"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/datakind"
)

// mergeProtocol is the libp2p protocol with which one circle asks to merge into another. A stream
// starts with the handshake that authenticates the invitation ticket; see [pair.OpenTicketStream].
// One request and its response follow.
const mergeProtocol = "/redhen/marry/1"

const (
	maxResponseSize = 256 << 10       // bytes
	requestTimeout  = 2 * time.Minute // includes sending the circle's state over a slow uplink and committing it
	// slowPollInterval is the pause between requests to the inviting circle after it has approved a
	// merge, while keepers of this circle have yet to agree. The requests continue so that this box
	// notices if the invitation ticket is revoked.
	slowPollInterval = time.Minute
)

// mergeRequestStep says what a [mergeRequest] asks for.
type mergeRequestStep uint8

const (
	stepPreview         mergeRequestStep = 1 // asks what the merge would do; sends redacted state, and no keeper is asked
	stepRequestApproval mergeRequestStep = 2 // asks a keeper of the inviting circle to approve; sends redacted state
	stepTransfer        mergeRequestStep = 3 // sends the full circle state, which is read-only by then, to be merged
)

// mergeRequest is what a circle that wants to merge into another sends to the box that invited it.
type mergeRequest struct {
	Step              mergeRequestStep `cbor:"1,keyasint"`
	CircleStateBundle []byte           `cbor:"2,keyasint"`
	ProposerID        ident.AccountID  `cbor:"3,keyasint,omitempty"` // the user who proposed the merge
	// VaultValues and AddressRecords are sent only in [stepTransfer]. VaultValues holds the users'
	// decrypted entries from the vault (the circle's store of secrets), by name. AddressRecords
	// holds the network addresses of the sender's boxes.
	VaultValues    map[string][]byte `cbor:"4,keyasint,omitempty"`
	AddressRecords [][]byte          `cbor:"5,keyasint,omitempty"`
}

// mergeResponse is the inviter's response to a [mergeRequest].
type mergeResponse struct {
	// RefusalReason is the code with which the inviting circle refuses the merge; see
	// [RefusedError]. In response to [stepTransfer] it is set only if the transferred state was not
	// committed and never can be.
	RefusalReason string                   `cbor:"1,keyasint,omitempty"`
	OutdatedBoxes []BoxLocation            `cbor:"2,keyasint,omitempty"`
	MergePreview  circlestate.MergePreview `cbor:"3,keyasint,omitzero"`
	// IsApproved means that a keeper of the inviting circle has approved the merge. IsReadyToCommit
	// means that enough houses of that circle are online to commit it.
	IsApproved      bool `cbor:"4,keyasint,omitempty"`
	IsReadyToCommit bool `cbor:"5,keyasint,omitempty"`
}

// errRequestNotAccepted means that the inviter was reachable but did not accept the request.
var errRequestNotAccepted = errors.New("the inviter did not accept the request")

// sendRequest sends one request to the box that issued the invitation ticket. It returns the
// response and the verification words that both sides show to their users for comparison. A
// response with a refusal code is returned as a [*RefusedError].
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
		err = &RefusedError{ReasonCode: a.RefusalReason, OutdatedBoxes: slices.DeleteFunc(a.OutdatedBoxes, BoxLocation.hasInvalidName)}
	case q.Step != stepTransfer && (a.MergePreview.Check() != nil || a.MergePreview.InvitingBox != j.Ticket.InviterID):
		err = &pair.RefusalError{Code: pair.CodeMalformed}
	}
	return a, words, err
}

// inviterSession is the connection to the inviter, which stays open while a merge is pending. Only
// [Coordinator.Run] uses it.
type inviterSession struct {
	mergeAttemptID      mergeAttemptID
	joiner              pair.Joiner
	lastRequestAt       time.Time
	isBundleTransferred bool
}

func (s *inviterSession) close() {
	if s.mergeAttemptID != (mergeAttemptID{}) {
		pair.DisconnectInviter(s.joiner)
	}
	*s = inviterSession{}
}

// advanceMerge takes the next step of this circle's pending merge into another circle. Only the box
// recorded as the merge's ContactBox sends requests to the inviting circle.
func (r *Coordinator) advanceMerge(ctx context.Context, s *inviterSession) error {
	e, members := r.pendingMerge()
	if !e.IsActive() || s.mergeAttemptID != mergeAttemptIDOf(e) {
		s.close()
	}
	if !e.IsActive() {
		return nil
	}
	if s.mergeAttemptID == (mergeAttemptID{}) {
		t, err := ticket.Parse(e.Ticket)
		if err != nil {
			return err
		}
		s.mergeAttemptID, s.joiner = mergeAttemptIDOf(e), pair.Joiner{Host: r.cfg.Host, Ticket: t, Logger: r.log}
	}
	agreed := len(e.BoxesWithoutConsent(members)) == 0
	switch {
	case e.ContactBox != r.localBoxID || s.isBundleTransferred:
		return nil
	case e.FrozenAt != 0:
		return r.transferBundle(ctx, s, e)
	case e.IsAcceptedByInviter && !agreed && time.Since(s.lastRequestAt) < slowPollInterval:
		return nil
	}
	return r.requestApproval(ctx, s, e, agreed)
}

// requestApproval asks the inviting circle to approve the pending merge e. The argument agreed says
// whether all keepers of this circle have consented. Once they have, and the inviting circle has
// approved and is ready to commit, requestApproval freezes this circle's state (makes it read-only)
// for the transfer.
func (r *Coordinator) requestApproval(ctx context.Context, s *inviterSession, e circlestate.PendingMerge, agreed bool) error {
	d, err := r.buildMergeBundle()
	if err != nil {
		return err
	}
	s.lastRequestAt = time.Now()
	a, words, err := r.sendRequest(ctx, s.joiner, mergeRequest{Step: stepRequestApproval, CircleStateBundle: wire.MustMarshal(d.Redacted()), ProposerID: e.StartedOrCancelledBy})
	r.recordInviterContact(e, words, err)
	switch h := permanentRefusal(err); {
	case h != nil:
		return r.proposeStep(ctx, circlestate.UpdatePendingMerge{Step: circlestate.MergeStepCancel, Ticket: e.Ticket, CancelReason: h.ReasonCode})
	case err != nil || !a.IsApproved:
		return err
	case !e.IsAcceptedByInviter:
		return r.proposeStep(ctx, circlestate.UpdatePendingMerge{Step: circlestate.MergeStepInviterAccept, Ticket: e.Ticket, Preview: &a.MergePreview})
	case agreed && a.IsReadyToCommit:
		return r.proposeStep(ctx, circlestate.UpdatePendingMerge{Step: circlestate.MergeStepFreeze, Ticket: e.Ticket})
	}
	return nil
}

// transferBundle sends this circle's state, which is frozen (read-only) for the merge, to the
// inviting circle. It cancels the merge and unfreezes the state only on an explicit refusal,
// because after any other failure the inviting circle may have committed the merge.
func (r *Coordinator) transferBundle(ctx context.Context, s *inviterSession, e circlestate.PendingMerge) error {
	d, err := r.buildMergeBundle()
	if err != nil {
		return err
	}
	q := mergeRequest{Step: stepTransfer, CircleStateBundle: wire.MustMarshal(d), ProposerID: e.StartedOrCancelledBy, VaultValues: r.userVaultValues(), AddressRecords: r.cfg.Host.AddrRecords()}
	_, words, err := r.sendRequest(ctx, s.joiner, q)
	r.recordInviterContact(e, words, err)
	if h, refused := errors.AsType[*RefusedError](err); refused {
		r.log.Info("inviter rejected the merge request", "why", h.ReasonCode)
		return r.proposeStep(ctx, circlestate.UpdatePendingMerge{Step: circlestate.MergeStepCancel, Ticket: e.Ticket, CancelReason: h.ReasonCode, ConfirmUnfreeze: true})
	}
	s.isBundleTransferred = err == nil
	return err
}

func (r *Coordinator) buildMergeBundle() (d circlestate.MergeBundle, err error) {
	err = r.readState(func(v circlestate.View) error {
		d = v.MergeBundle()
		for _, a := range d.Accounts { // drop the HTTP Digest hashes that a stolen box knows, because the other circle is unaware of the theft
			for i, device := range a.AppPasswords {
				if v.IsHTTPDigestHashExposed(a.ID, device.ID) {
					a.AppPasswords[i] = account.WithoutDigestHashes(device)
				}
			}
		}
		return nil
	})
	return d, err
}

// userVaultPrefix is the name prefix of those entries in the vault (the circle's store of secrets)
// that belong to individual users.
const userVaultPrefix = "account"

// maxVaultValuesSize limits the total size, in bytes, of the users' secrets that are sent to the
// other circle in a merge.
const maxVaultValuesSize = 512 << 10

// userVaultValues returns the decrypted entries of the vault (the circle's store of secrets) that
// a merge keeps, by name. An example is the address to which a user's alerts are sent.
func (r *Coordinator) userVaultValues() map[string][]byte {
	names, _ := r.cfg.Vault.Names("") // a box without a circle has no values
	opened, size := map[string][]byte{}, 0
	for _, name := range names {
		if vault.KindOf(name).Merge != datakind.Kept {
			continue
		}
		value, err := r.cfg.Vault.Get(name)
		if size += len(name) + len(value); err != nil || size > maxVaultValuesSize {
			r.log.Warn("skipped a vault value in the circle merge", "name", name, "err", err)
			continue
		}
		opened[name] = value
	}
	return opened
}

// vaultValueOwner returns the account that owns a vault entry, or "" if the entry does not belong
// to a user.
func vaultValueOwner(name string) ident.AccountID {
	rest, is := strings.CutPrefix(name, userVaultPrefix+"/")
	if id, _, _ := strings.Cut(rest, "/"); is {
		return ident.AccountID(id)
	}
	return ""
}

// recordInviterContact stores the result of the latest request to the inviting circle about the merge e,
// so that [Coordinator.Status] can report it. The argument words holds the verification words that
// users compare on both boxes.
func (r *Coordinator) recordInviterContact(e circlestate.PendingMerge, words []pair.VerificationWord, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if words == nil && r.lastInviterContact.mergeAttemptID == mergeAttemptIDOf(e) {
		words = r.lastInviterContact.verificationWords
	}
	r.lastInviterContact = inviterContactResult{mergeAttemptID: mergeAttemptIDOf(e), verificationWords: words, isInviterOffline: err != nil, refusal: permanentRefusal(err)}
}
