package circlesplit

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// Exclusion describes the situation of a box that has split off from its circle or was declared
// stolen.
type Exclusion struct {
	CircleName       string // name of the former circle
	IsDeclaredStolen bool
	Since            time.Time
	// IsVoluntary means that the keeper of this box signed the membership change that split it off
	// from the circle. SignedBy lists all keepers who signed that change. It is empty if this box
	// has only heard of the change from other boxes and does not have it in its own state.
	IsVoluntary bool
	SignedBy    []status.User
	// RemainingBoxes are the members of the former circle. CoDepartedBoxes are this box's
	// companions, the boxes that split off together with it.
	RemainingBoxes, CoDepartedBoxes BoxList
	// SuccessorCircle is a new circle that includes this box and was created by a box that split off
	// together with it. It is nil if none is known.
	SuccessorCircle *SuccessorCircle
}

// SuccessorCircle is a new circle that another box has created after a split and that already
// counts this box as a member.
type SuccessorCircle struct {
	Name string
	// ReportedBy is the box that reported the circle.
	ReportedBy BoxInfo

	replicaID    ident.ReplicaID
	memberBoxIDs []ident.BoxID
}

// Exclusion describes the exclusion of this box from its circle. It returns nil if the box is not
// excluded.
func (m *Manager) Exclusion() *Exclusion {
	r := m.cfg.CircleLookup.LatestRoster()
	self, _ := r.Box(m.localBoxID)
	if !self.Status.IsLockedOut() {
		return nil
	}
	out := &Exclusion{CircleName: r.Name(), IsDeclaredStolen: self.Status == roster.StatusStolen, Since: time.UnixMilli(self.LeftAt), IsVoluntary: self.SplitOffVoluntarily}
	out.RemainingBoxes, out.CoDepartedBoxes = newBoxList(r, r.ActiveBoxes()), newBoxList(r, circle.SplitCompanions(r, m.localBoxID))
	_ = m.readState(func(v circlestate.View) error { // after an error the signers are left out
		for _, c := range v.RosterChanges(self.StatusRevision-1, 1) {
			out.SignedBy = rosterChangeSigners(v, c)
		}
		return nil
	})
	m.mu.Lock()
	defer m.mu.Unlock()
	out.SuccessorCircle = m.successorCircle
	return out
}

func rosterChangeSigners(v circlestate.View, c roster.Change) (list []status.User) {
	names, r := account.DisplayNames(v.Accounts()), v.Roster()
	for _, at := range newBoxList(r, r.AllBoxes()) {
		b, _ := r.Box(at.ID)
		if !containsUser(list, b.KeeperID) && slices.ContainsFunc(c.Sigs, func(s roster.Signature) bool { return s.SignerKey.Equal(b.KeeperKey) }) {
			list = append(list, status.User{ID: b.KeeperID, Name: names[b.KeeperID]})
		}
	}
	return list
}

// SpaceInfo describes a space to which a user has access, and where its replicas are.
type SpaceInfo struct {
	Name              string  // the name used in URLs
	Title             string  // empty for the user's personal files
	IsBucket          bool    // the space has objects instead of files
	HasLocalReplica   bool    // this box has a replica
	OtherReplicaBoxes BoxList // the other boxes that are assigned a replica
}

// UserSpaces returns the spaces to which a user has access. The user's personal space comes first.
func (m *Manager) UserSpaces(ctx context.Context, user ident.AccountID) (list []SpaceInfo, err error) {
	held, err := m.shardsWithLocalData(ctx)
	if err != nil {
		return nil, err
	}
	err = m.readState(func(v circlestate.View) error {
		others := filterBoxes(v.Roster(), func(b roster.Box) bool { return b.ID != m.localBoxID })
		for _, s := range v.SpacesOf(user) {
			t := SpaceInfo{Name: s.Name, IsBucket: s.Bucket != nil, HasLocalReplica: held[s.ID], OtherReplicaBoxes: replicaBoxesOnSide(v, s.ID, others)}
			if v.IsPersonalSpace(s) {
				list = slices.Insert(list, 0, t)
			} else if t.Title = cmp.Or(s.Title, s.Name); s.DeletedAt == 0 {
				list = append(list, t)
			}
		}
		return nil
	})
	return list, err
}

// MissingAndSoleCopyOwners returns two lists of users for a box that has split off from its circle.
// The personal files of the users in missing are neither on this box nor assigned to a box that
// split off with it. The users in onlyHere own a space that is stored on this box and was assigned
// to no other box.
func (m *Manager) MissingAndSoleCopyOwners(ctx context.Context) (missing, onlyHere []status.User, err error) {
	held, err := m.shardsWithLocalData(ctx)
	if err != nil {
		return nil, nil, err
	}
	out := m.Exclusion()
	if out == nil {
		return nil, nil, i18n.Refusal("not-out", "split.no.not-out")
	}
	err = m.readState(func(v circlestate.View) error {
		names := account.DisplayNames(v.Accounts())
		for _, s := range v.Spaces() {
			user := status.User{ID: s.OwnerID, Name: names[s.OwnerID]}
			switch {
			case user.Name == "" || s.DeletedAt != 0:
			case !held[s.ID] && v.IsPersonalSpace(s) && len(replicaBoxesOnSide(v, s.ID, out.CoDepartedBoxes)) == 0:
				missing = append(missing, user)
			case held[s.ID] && len(replicaBoxesOnSide(v, s.ID, slices.Concat(out.RemainingBoxes, out.CoDepartedBoxes))) == 0 && !containsUser(onlyHere, user.ID):
				onlyHere = append(onlyHere, user)
			}
		}
		return nil
	})
	return missing, onlyHere, err
}

// shardsWithLocalData reports for each shard whether this box has a replica with data.
func (m *Manager) shardsWithLocalData(ctx context.Context) (map[ident.ShardID]bool, error) {
	st, err := m.cfg.RaftNode.Status(ctx)
	held := map[ident.ShardID]bool{}
	for _, s := range st.Shards {
		held[s.Shard] = s.LocalReplicaID != 0 && s.AppliedIndex > 0
	}
	return held, err
}

// ContinueAsNewCircle lets the keeper of a box that is excluded from its circle create a new
// circle, with the given name, from all data on this box. The argument with selects which of the
// boxes that split off together with this one ([Exclusion.CoDepartedBoxes]) become members too.
//
// If one of those boxes has already created a circle, this box moves into that circle instead.
// ContinueAsNewCircle then returns that circle, and the Raft node restarts.
func (m *Manager) ContinueAsNewCircle(ctx context.Context, name string, with []ident.BoxID, keeper, password string) (*SuccessorCircle, error) {
	key, err := m.decryptKeeperKey(ctx, keeper, password)
	if err != nil {
		return nil, err
	}
	m.transitionMu.Lock()
	defer m.transitionMu.Unlock()
	out := m.Exclusion()
	if out == nil {
		return nil, i18n.Refusal("not-out", "split.no.not-out")
	}
	companions := slices.DeleteFunc(out.CoDepartedBoxes, func(b BoxInfo) bool { return !slices.Contains(with, b.ID) })
	m.setCreatingCircle(true)
	defer m.setCreatingCircle(false)
	successor, err := m.checkCompanions(ctx, companions)
	if err != nil {
		return nil, err
	}
	if successor != nil {
		return successor, m.cfg.RaftNode.MoveToCircle(ctx, successor.replicaID, successor.memberBoxIDs)
	}
	return nil, m.createCircle(ctx, roster.NormalizeName(name), companions, key)
}

// decryptKeeperKey decrypts the key of this box's keeper. It returns [circle.ErrNotKeeper] for any
// other account.
func (m *Manager) decryptKeeperKey(ctx context.Context, keeper, password string) (ident.Key, error) {
	acc, err := m.cfg.CircleLookup.Account(keeper)
	if err != nil {
		return ident.Key{}, err
	}
	if self, _ := m.cfg.CircleLookup.LatestRoster().Box(m.localBoxID); self.KeeperID != acc.ID {
		return ident.Key{}, circle.ErrNotKeeper
	}
	return m.cfg.CircleLookup.KeeperKey(ctx, keeper, password)
}

func (m *Manager) setCreatingCircle(creating bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.isCreatingCircle = creating
}

// checkCompanions runs before this box creates a new circle with companions, the boxes that split
// off together with it. It ensures that no box becomes a member of two circles: each of them must
// confirm that it is not creating a circle itself. If one has already created a circle that
// includes this box, checkCompanions returns that circle.
func (m *Manager) checkCompanions(ctx context.Context, companions BoxList) (_ *SuccessorCircle, err error) {
	for _, b := range companions {
		switch r, reqErr := m.sendRequest(ctx, b.ID, splitRequest{}); {
		case reqErr != nil:
			err = i18n.Refusal("away", "split.no.away", "house", b.HouseName)
		case r.ReplicaID != 0:
			return r.toSuccessorCircle(b), nil
		case r.RequesterExcluded:
			err = i18n.Refusal("without", "split.no.without", "house", b.HouseName)
		case r.IsCreatingCircle:
			err = i18n.Refusal("same-moment", "split.no.same-moment", "house", b.HouseName)
		}
	}
	return nil, err
}

func (m *Manager) createCircle(ctx context.Context, name string, companions BoxList, keeper ident.Key) error {
	if err := roster.ValidateName(name); err != nil {
		return err
	}
	if m.cfg.SupportedFormatLevel() < roster.KindBreakaway.RequiredFormatLevel() {
		return i18n.Refusal("on-trial", "split.no.on-trial")
	}
	err := m.cfg.RaftNode.Refound(ctx, func(v circlestate.View) (roster.Change, error) {
		r := v.Roster()
		change := roster.NewBreakawayChange(roster.BreakawayBody{
			FormerCircle: r.Circle(), InitiatingBox: m.localBoxID, RosterHeadHash: r.HeadHash(), NewCircleName: name, OtherBoxes: companions.boxRevisions(r), Time: m.cfg.Now().UnixMilli(), Nonce: roster.NewNonce(),
		}, m.cfg.BoxKey, keeper)
		_, err := r.Apply(change)
		return change, err
	})
	if errors.Is(err, roster.ErrBadSignature) {
		return account.ErrNoKeeperKey
	}
	if err == nil {
		m.cfg.Logger.Info("founded a separate circle", "boxes", 1+len(companions))
	}
	return err
}

// joinCompanionsCircle asks the boxes that split off together with this one whether they have created a
// circle. This box moves into that circle automatically if its keeper has consented, either by
// signing the split or by creating the circle on another of their boxes.
func (m *Manager) joinCompanionsCircle(ctx context.Context, out *Exclusion) (err error) {
	self, _ := m.cfg.CircleLookup.LatestRoster().Box(m.localBoxID)
	for _, b := range out.CoDepartedBoxes {
		r, reqErr := m.sendRequest(ctx, b.ID, splitRequest{})
		if err = errors.Join(err, reqErr); r.ReplicaID == 0 {
			continue
		}
		m.mu.Lock()
		m.successorCircle = r.toSuccessorCircle(b)
		m.mu.Unlock()
		if !out.IsVoluntary && b.KeeperID != self.KeeperID || !m.transitionMu.TryLock() {
			continue
		}
		defer m.transitionMu.Unlock()
		return m.cfg.RaftNode.MoveToCircle(ctx, r.ReplicaID, r.MemberBoxIDs)
	}
	return err
}
