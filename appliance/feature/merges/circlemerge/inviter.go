package circlemerge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/account/vault"
	"redhen/appliance/circle"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/pair"
	"redhen/provision/wire"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/datakind"
)

// This file implements the inviting side of a circle merge, which runs on the box that issued the
// invitation ticket.

const (
	applicantTTL  = 30 * time.Second // a circle that stops repeating its merge request is dropped after this time
	maxApplicants = 16
)

// ApplicantCircle is a circle that is waiting for a keeper of this circle to approve its merge.
type ApplicantCircle struct {
	pair.AuthenticatedBox
	CircleName   string // name of the applicant circle
	ProposerName string // full name of the user who proposed the merge
	// KeeperNames and UserNames are the full names of the applicant circle's keepers and users.
	// UserNames includes the keepers.
	KeeperNames, UserNames []string
	Preview                circlestate.MergePreview

	formatLevel uint64
	lastSeen    time.Time
}

// Applicants returns the circles that are waiting for approval, sorted by name.
func (r *Coordinator) Applicants() (list []ApplicantCircle) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.applicants {
		if time.Since(s.lastSeen) < applicantTTL {
			list = append(list, s)
		}
	}
	slices.SortFunc(list, func(a, b ApplicantCircle) int {
		return cmp.Or(cmp.Compare(a.CircleName, b.CircleName), cmp.Compare(a.Box, b.Box))
	})
	return list
}

// ApproveOrRejectApplicant records that a keeper approves or rejects the merge request that box has sent on
// behalf of its circle. A rejection revokes the invitation ticket. The error is
// [pair.ErrNoPendingJoin] if no such box is waiting.
func (r *Coordinator) ApproveOrRejectApplicant(box ident.BoxID, approve bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	s, ok := r.applicants[box]
	if !ok {
		return pair.ErrNoPendingJoin
	}
	if !approve {
		if err := r.cfg.Circle.Inviter().RejectTicket(s.TicketID, box); err != nil && !errors.Is(err, pair.ErrNoOpenTicket) {
			return err
		}
		delete(r.applicants, box)
		return nil
	}
	if err := r.cfg.Circle.Inviter().ReserveTicket(s.AuthenticatedBox); err != nil {
		return err
	}
	delete(r.applicants, box)
	r.log.Info("approved circle merge request", "box", box.Short())
	return nil
}

func (r *Coordinator) serveMergeRequest(ctx context.Context, from ident.BoxID, s p2papi.Stream) {
	c, err := r.cfg.Circle.Inviter().AcceptTicketStream(from, s)
	var q mergeRequest
	if err == nil {
		s.SetDeadline(time.Now().Add(requestTimeout))
		err = wire.Read(s, wire.MaxFrameSize, &q)
	}
	var a mergeResponse
	if err == nil {
		a, err = r.handleMergeRequest(ctx, c, q)
	}
	if err == nil {
		err = wire.Write(s, a)
	}
	if err != nil {
		r.log.Debug("cannot answer circle merge request", "box", from.Short(), "err", err)
		s.Reset()
		return
	}
	s.Read(make([]byte, 1)) // wait until the caller has read the response
}

func (r *Coordinator) handleMergeRequest(ctx context.Context, c pair.AuthenticatedBox, q mergeRequest) (mergeResponse, error) {
	d, err := circlestate.DecodeMergeBundle(q.CircleStateBundle)
	if err != nil {
		return mergeResponse{}, err
	}
	if q.Step == stepTransfer && c.IsTicketReserved {
		return r.acceptBundle(ctx, c, d, q)
	}
	a, err := r.previewBundle(d)
	switch {
	case err != nil || a.RefusalReason != "" || q.Step == stepPreview:
	case q.Step != stepRequestApproval:
		err = fmt.Errorf("merge step %d without approval", q.Step)
	case c.IsTicketReserved:
		a.IsApproved, a.IsReadyToCommit = true, !r.cfg.RaftNode.Partitioned()
	default:
		r.queueApplicant(newApplicant(c, d, q.ProposerID, a.MergePreview))
	}
	return a, err
}

// previewBundle computes what would happen if the circle whose exported state is d merged into this
// one. It changes nothing.
func (r *Coordinator) previewBundle(d circlestate.MergeBundle) (a mergeResponse, err error) {
	limit, err := r.accountLimit()
	if err != nil {
		return a, err
	}
	err = r.readState(func(v circlestate.View) error {
		preview, code := v.PreviewMerge(d, r.localBoxID, limit)
		switch code {
		case circlestate.Done:
			a.MergePreview = preview
		case circlestate.CircleLevelTooLow:
			a.RefusalReason, a.OutdatedBoxes = ReasonRemoteOutdated, outdatedBoxes(v, max(d.FormatLevel, 2))
		default:
			a.RefusalReason = string(code)
		}
		return nil
	})
	return a, err
}

// accountLimit returns how many accounts the circle may have. Open invitations count towards the
// limit.
func (r *Coordinator) accountLimit() (int, error) {
	open, err := r.cfg.Circle.UserInvitations()
	return max(circle.MaxUsers-len(open), 0), err
}

func newApplicant(c pair.AuthenticatedBox, d circlestate.MergeBundle, proposer ident.AccountID, o circlestate.MergePreview) ApplicantCircle {
	s := ApplicantCircle{AuthenticatedBox: c, CircleName: d.JoiningCircleName, Preview: o, formatLevel: d.FormatLevel, lastSeen: time.Now()}
	isKeeper := map[ident.AccountID]bool{}
	for _, b := range d.Boxes {
		body, _ := b.RosterChange.MergeAdmitBody() // the merge bundle has been validated
		isKeeper[body.KeeperID] = true
	}
	for _, a := range d.Accounts {
		if a.IsRemoved {
			continue
		}
		s.UserNames = append(s.UserNames, account.FullName(a))
		if isKeeper[a.ID] {
			s.KeeperNames = append(s.KeeperNames, account.FullName(a))
		}
		if a.ID == proposer {
			s.ProposerName = account.FullName(a)
		}
	}
	slices.Sort(s.UserNames)
	slices.Sort(s.KeeperNames)
	return s
}

// queueApplicant adds an applicant to the list that waits for a keeper's approval.
func (r *Coordinator) queueApplicant(s ApplicantCircle) {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, ok := r.applicants[s.Box]
	maps.DeleteFunc(r.applicants, func(_ ident.BoxID, o ApplicantCircle) bool { return time.Since(o.lastSeen) > requestTimeout })
	if ok || len(r.applicants) < maxApplicants {
		r.applicants[s.Box] = s
	}
}

// acceptBundle merges d, the exported state of the joining circle, into this circle. If it is
// unknown whether the merge was committed, it returns an error instead of a response, and the
// joining circle retries.
func (r *Coordinator) acceptBundle(ctx context.Context, c pair.AuthenticatedBox, d circlestate.MergeBundle, q mergeRequest) (mergeResponse, error) {
	r.commitMu.Lock()
	defer r.commitMu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	code, err := r.commitBundle(ctx, c, d)
	if err != nil {
		return mergeResponse{}, err
	}
	if code != circlestate.Done {
		return mergeResponse{RefusalReason: string(code)}, nil // do not mark the invitation as used, so that a retry gets this same refusal
	}
	if err := r.cfg.Circle.Inviter().MarkTicketUsed(c); err != nil {
		r.log.Warn("cannot mark ticket as used", "err", err)
	}
	r.log.Info("circle merge completed", "box", c.Box.Short())
	if err := r.cfg.Host.ImportAddrRecords(q.AddressRecords, r.cfg.Circle.Roster().IsActive); err != nil {
		r.log.Warn("cannot import addresses of the merged boxes", "err", err) // harmless: the merged boxes will dial this one
	}
	return mergeResponse{}, r.storeVaultValues(ctx, d, q.VaultValues)
}

func (r *Coordinator) commitBundle(ctx context.Context, c pair.AuthenticatedBox, d circlestate.MergeBundle) (circlestate.ResultCode, error) {
	limit, err := r.accountLimit()
	if err != nil {
		return "", err
	}
	if m, _, _ := r.lookupMergedBox(d.JoiningCircleID, c.Box); m != nil && m.IsActive(c.Box) {
		return circlestate.Done, nil
	}
	parts, merge, drop := d.Commands(r.cfg.BoxKey, c.TicketID, limit)
	for _, part := range parts { // uploads the joining circle's state in parts; a rejected part is ignored here, because the merge command then fails permanently
		if _, err := r.cfg.RaftNode.ProposeCommand(ctx, part); err != nil {
			return "", err
		}
	}
	out, err := r.cfg.RaftNode.ProposeCommand(ctx, merge)
	if err == nil {
		_, err = r.cfg.RaftNode.ProposeCommand(ctx, drop) // deletes the uploaded parts of the joining circle's state that a rejection or a retry has left over
	}
	return out.Code, err
}

// storeVaultValues stores the secrets of the users of a merged circle in this circle's vault (its
// store of secrets). It skips the entries that this circle has changed or deleted.
func (r *Coordinator) storeVaultValues(ctx context.Context, d circlestate.MergeBundle, values map[string][]byte) error {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		owner := vaultValueOwner(name)
		merged := vault.KindOf(name).Merge == datakind.Kept &&
			(owner == "" || slices.ContainsFunc(d.Accounts, func(a circlestate.Account) bool { return a.ID == owner && !a.IsRemoved }))
		err := r.readState(func(v circlestate.View) error {
			merged = merged && v.AcceptsSealedValue(d, owner, name)
			return nil
		})
		if err != nil || !merged {
			continue
		}
		err = r.cfg.Vault.Put(ctx, name, values[name])
		if errors.Is(err, raftnode.ErrPartitioned) || errors.Is(err, raftnode.ErrCommitTimeout) || ctx.Err() != nil {
			return cmp.Or(err, ctx.Err()) // the joining circle will retry and send the values again
		}
		if err != nil {
			r.log.Warn("skipped a vault value in the circle merge", "name", name, "err", err)
		}
	}
	return nil
}
