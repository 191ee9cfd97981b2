package rejoin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/wire"
)

// maxRequestsPerAttempt limits the requests that this box sends to one peer in one attempt to
// rejoin the circle. An attempt needs several, because the membership history may arrive in parts
// and the request for admission follows it.
const maxRequestsPerAttempt = 64

// rejoinAttemptTimeout limits one attempt to rejoin the circle through one peer, including everything
// that is fetched from it, so that the next peer gets its turn.
const rejoinAttemptTimeout = 5 * time.Minute

var (
	errForked            = errors.New("the circle has forked: both sides continued independently")
	errStolen            = errors.New("this box was marked as stolen")
	errLeftCircle        = errors.New("this box has left the circle")
	errUnreachable       = errors.New("unreachable")
	errNoRelevantChanges = errors.New("no relevant roster changes")
	errChainTooLong      = errors.New("the roster chain is too long")
)

// pollMembers queries the other members in turn until one of them shows how this box can rejoin.
func (m *Manager) pollMembers(ctx context.Context) error {
	mine := m.roster()
	if mine == nil {
		return errNoRelevantChanges
	}
	if self, _ := mine.Box(m.cfg.BoxKey.BoxID()); hasLeftCircle(self) {
		return errLeftCircle
	}
	last := errNoRelevantChanges
	for _, b := range mine.ActiveBoxes() {
		if b.ID == m.cfg.BoxKey.BoxID() {
			continue
		}
		err := m.tryRejoinVia(ctx, b.ID, mine)
		if err == nil {
			return nil
		}
		if !errors.Is(err, errNoRelevantChanges) {
			last = fmt.Errorf("%s: %w", b.ID.Short(), err)
		}
	}
	return last
}

// tryRejoinVia fetches from box the membership changes that are newer than mine, this box's own
// roster. Depending on what they show, it rejoins the circle or asks to be admitted again.
func (m *Manager) tryRejoinVia(ctx context.Context, box ident.BoxID, mine *roster.State) error {
	ctx, cancel := context.WithTimeout(ctx, rejoinAttemptTimeout)
	defer cancel()
	latest, admit, abandonOwnSide := mine, []byte(nil), m.follows(box)
	for range maxRequestsPerAttempt {
		r, err := m.sendRequest(ctx, box, syncRequest{CircleID: mine.Circle(), RosterChainLen: latest.ChangeCount(), RosterHead: latest.HeadHash(), ReadmissionRequest: admit, ForkSideChoice: m.loadForkSideChoice()})
		switch {
		case err != nil:
			return err
		case r.IsForked && latest != mine:
			return errForked
		case r.IsForked:
			if latest, err = m.resolveFork(ctx, box, mine); err != nil {
				return err
			}
			abandonOwnSide = true
			continue
		case len(r.RosterChanges) > 0:
			if latest, err = extendRoster(latest, r); err != nil {
				return err
			}
			continue
		}
		self, _ := latest.Box(m.cfg.BoxKey.BoxID())
		switch {
		case !abandonOwnSide && !m.mayFollow(mine, latest):
			return errForked
		case self.Status == roster.StatusStolen:
			return errStolen
		case hasLeftCircle(self): // this box has retired or split off, and learns that only from the peer
			m.setOwnRemoval(nil)
			m.cfg.SetPendingRoster(latest)
			return errLeftCircle
		case abandonOwnSide && latest.IsActive(self.ID):
			return m.mergeIntoOtherSide(ctx, latest, r)
		case !abandonOwnSide && latest.IsActive(self.ID) && latest.Era() == mine.Era() && self.StatusRevision == m.ownBoxStatusRevision(mine):
			return errNoRelevantChanges // ordinary replication lag; Raft will deliver the changes
		case latest.IsActive(self.ID):
			return m.completeRejoin(ctx, latest, r)
		case r.AwaitingApproval:
			peerBox, _ := latest.Box(box)
			house, _ := latest.House(peerBox.House)
			m.setOwnRemoval(&Removal{RemovedAt: time.UnixMilli(self.LeftAt), ReportingBoxName: peerBox.Name, ReportingHouseName: house.Name, IsReleaseTooOld: r.IsReleaseTooOld})
			return nil
		case admit != nil:
			return errors.New("not admitted, and no reason was given")
		}
		admit = roster.Encode(m.buildReadmissionRequest(latest, self, box))
	}
	return errChainTooLong
}

// hasLeftCircle reports whether a box has retired or split off from its circle. Such a box can
// return only with a new invitation ticket.
func hasLeftCircle(b roster.Box) bool {
	return b.Status == roster.StatusRetired || b.Status == roster.StatusSplitOff
}

func (m *Manager) ownBoxStatusRevision(r *roster.State) uint64 {
	self, _ := r.Box(m.cfg.BoxKey.BoxID())
	return self.StatusRevision
}

// extendRoster verifies the changes in a response and appends them to a roster.
func extendRoster(s *roster.State, r syncResponse) (*roster.State, error) {
	var suffix []roster.Change
	for _, b := range r.RosterChanges {
		c, err := roster.Decode(b)
		if err != nil {
			return nil, err
		}
		suffix = append(suffix, c)
	}
	return s.Extend(suffix, r.RosterHead)
}

// buildReadmissionRequest returns this box's signed request to be admitted again with its former name,
// house and keeper.
func (m *Manager) buildReadmissionRequest(r *roster.State, self roster.Box, inviter ident.BoxID) roster.Change {
	body := roster.AdmitBody{
		Circle: r.Circle(), InviterBox: inviter, JoiningBox: self.ID, BoxRevision: self.StatusRevision, BoxName: self.Name,
		House: self.House, KeeperID: self.KeeperID, KeeperKey: self.KeeperKey, Time: m.cfg.Now().UnixMilli(),
	}
	change := roster.NewAdmitChange(body, m.cfg.BoxKey)
	if _, _, err := r.MergeSignatures(change); errors.Is(err, roster.ErrNameTaken) { // the name has been given to another box or house
		house, _ := r.House(self.House)
		body.BoxName += " again"
		if len(house.ActiveBoxIDs) == 0 {
			body.HouseName = house.Name + " again"
		}
		change = roster.NewAdmitChange(body, m.cfg.BoxKey)
	}
	return change
}

// completeRejoin makes this box a working member again once the other boxes have admitted it. It
// makes this box use their roster r and has the Raft node rejoin under the replica ID that resp
// assigns to it.
func (m *Manager) completeRejoin(ctx context.Context, r *roster.State, resp syncResponse) error {
	if resp.RequesterReplicaID == 0 {
		return errors.New("the response assigns this box no replica ID")
	}
	m.cfg.SetPendingRoster(r)
	if err := m.cfg.RaftNode.Rejoin(ctx, resp.RequesterReplicaID, resp.MemberBoxIDs); err != nil {
		return err
	}
	m.setOwnRemoval(nil)
	m.log.Info("rejoined the circle", "era", r.Era())
	return nil
}

// mergeIntoOtherSide is used when two groups of boxes have each continued the circle on their own
// and the other group prevails. This box abandons its own group and merges into the other, whose
// roster is r. The Raft node then restarts.
func (m *Manager) mergeIntoOtherSide(ctx context.Context, r *roster.State, resp syncResponse) error {
	if resp.RequesterReplicaID == 0 {
		return errors.New("the response assigns this box no replica ID")
	}
	m.cfg.SetPendingRoster(r)
	if err := m.cfg.RaftNode.MergeInto(ctx, resp.RequesterReplicaID, resp.MemberBoxIDs); err != nil {
		return err
	}
	m.setOwnRemoval(nil)
	m.setFork(nil)
	m.log.Info("yielding to the other side of the fork", "era", r.Era())
	return nil
}

// sendRequest sends c together with the format level (data format version) that this box can read.
// A peer at level 1 does not know that field and closes the stream. Such a peer does not need the
// field either, so after a failure the request is repeated without it.
func (m *Manager) sendRequest(ctx context.Context, box ident.BoxID, c syncRequest) (syncResponse, error) {
	withLevel := c
	withLevel.FormatLevel = m.cfg.SupportedFormatLevel()
	r, err := m.roundTrip(ctx, box, withLevel)
	if err == nil || errors.Is(err, errUnreachable) {
		return r, err
	}
	return m.roundTrip(ctx, box, c)
}

func (m *Manager) roundTrip(ctx context.Context, box ident.BoxID, c syncRequest) (r syncResponse, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	s, err := m.cfg.Host.Open(ctx, box, rejoinProtocol)
	if err != nil {
		return r, fmt.Errorf("%w: %w", errUnreachable, err)
	}
	defer s.Close()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	if err = wire.Write(s, c); err == nil {
		err = s.CloseWrite()
	}
	if err == nil {
		err = wire.Read(s, maxResponseSize, &r)
	}
	return r, err
}
