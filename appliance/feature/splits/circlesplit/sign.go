package circlesplit

import (
	"context"
	"errors"
	"slices"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/sleep"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
)

const (
	splitTimeout      = 20 * time.Second // how long Sign waits for the leaving boxes to lose their Raft votes and split off
	splitPollInterval = 200 * time.Millisecond
)

// SignResult reports how far a proposed circle split has progressed after a keeper has signed it.
type SignResult struct {
	SignaturesStillNeeded int  `json:"more"`   // number of keepers who must still sign
	IsSplitCompleted      bool `json:"parted"` // the split has taken effect; otherwise it does so by itself once all have signed
}

// Sign records a keeper's signature that the given boxes split off from the circle. The password
// decrypts the keeper's key.
func (m *Manager) Sign(ctx context.Context, boxes []string, keeper, password string) (w SignResult, err error) {
	acc, err := m.cfg.CircleLookup.Account(keeper)
	if err != nil {
		return w, err
	}
	o, err := m.Preview(ctx, boxes, acc.ID)
	if err == nil {
		err = o.CheckCanSign(i18n.FromContext(ctx))
	}
	if err != nil {
		return w, err
	}
	key, err := m.cfg.CircleLookup.KeeperKey(ctx, keeper, password)
	if err != nil {
		return w, err
	}
	change := roster.NewSplitChange(o.splitBody, key)
	if _, _, err := m.cfg.CircleLookup.LatestRoster().MergeSignatures(change); errors.Is(err, roster.ErrBadSignature) {
		return w, circle.ErrNotKeeper
	}
	out, err := circlestate.SubmitPetition(change, key, m.readState, func(c circlestate.Command) (circlestate.Outcome, error) { return m.propose(ctx, c) })
	if err != nil {
		return w, err
	}
	return SignResult{SignaturesStillNeeded: out.MissingSignatureCount, IsSplitCompleted: out.MissingSignatureCount == 0 && m.waitForSplit(ctx, o.LeavingBoxes[0].ID)}, nil
}

func (m *Manager) waitForSplit(ctx context.Context, box ident.BoxID) bool {
	ctx, cancel := context.WithTimeout(ctx, splitTimeout)
	defer cancel()
	for {
		if b, _ := m.cfg.CircleLookup.LatestRoster().Box(box); b.Status == roster.StatusSplitOff {
			return true
		}
		if sleep.For(ctx, splitPollInterval) != nil {
			return false
		}
	}
}

// Withdraw cancels a pending split on behalf of a keeper who has signed it.
func (m *Manager) Withdraw(ctx context.Context, boxes []string, keeper ident.AccountID) error {
	o, err := m.Preview(ctx, boxes, keeper)
	if err != nil {
		return err
	}
	if !o.IsSignedBy(keeper) {
		return i18n.Refusal("not-signed", "split.no.not-signed")
	}
	for err == nil && o.IsSignedBy(keeper) { // keepers who signed at the same time may have opened duplicate split requests
		if _, err = m.propose(ctx, circlestate.Command{DropPetition: &circlestate.DropPetition{ID: o.petitionID, Account: keeper}}); err == nil {
			o, err = m.Preview(ctx, boxes, keeper)
		}
	}
	return err
}

// CopyOneSidedData prepares for splitting off the given boxes. For files of the given users that
// would exist on only one side of the split, it starts a copy to the other side. If users is nil,
// it does so for all users. [Manager.Preview] shows the progress.
func (m *Manager) CopyOneSidedData(ctx context.Context, boxes []string, keeper ident.AccountID, users []ident.AccountID) error {
	o, err := m.Preview(ctx, boxes, keeper)
	if err != nil {
		return err
	}
	copyAll := func(owners []AffectedOwner, to BoxList) (err error) {
		for _, h := range owners {
			for _, space := range h.spacesToCopy {
				if users == nil || slices.Contains(users, h.ID) {
					err = errors.Join(err, m.placeReplica(ctx, space, h, to))
				}
			}
		}
		return err
	}
	return errors.Join(copyAll(o.OwnersOnlyOnLeavingSide, o.StayingBoxes), copyAll(o.OwnersOnlyOnStayingSide, o.LeavingBoxes))
}

// placeReplica assigns a replica of a space to one of the boxes in to, which form one side of a
// planned circle split. The automatic replica placement does not undo this, because it keeps
// existing assignments.
func (m *Manager) placeReplica(ctx context.Context, space ident.ShardID, owner AffectedOwner, to BoxList) error {
	for range 4 { // retry, because the automatic replica placement may make a conflicting change
		var c circlestate.Command
		err := m.readState(func(v circlestate.View) (err error) {
			if len(replicaBoxesOnSide(v, space, to)) == 0 {
				c, err = nextPlacementCommand(v, space, owner, to)
			}
			return err
		})
		if err != nil || c.UpdateSpace == nil && c.SetPlacement == nil {
			return err
		}
		_, err = m.propose(ctx, c)
		if refused, ok := errors.AsType[*circle.RefusedError](err); err != nil && (!ok || refused.Code != circlestate.VersionConflict) {
			return err
		}
	}
	return i18n.Refusal("nobody-takes", "split.no.nobody-takes", "name", owner.Name)
}

// nextPlacementCommand returns the next command needed to get a replica of a space onto one of the
// boxes in to. If the space has several copies, the command moves one of them, but never the one on
// the owner's own box. If the space has only one copy, the command asks for a second one.
func nextPlacementCommand(v circlestate.View, space ident.ShardID, owner AffectedOwner, to BoxList) (c circlestate.Command, _ error) {
	s, _ := v.Space(space)
	p, _ := v.Placement(space)
	i := slices.IndexFunc(to, func(b BoxInfo) bool {
		settings := v.BoxSettings(b.ID)
		return v.Roster().IsActive(b.ID) && !settings.IsRetiring && !slices.Contains(settings.RefusedAccounts, s.OwnerID)
	})
	if i < 0 {
		return c, i18n.Refusal("nobody-takes", "split.no.nobody-takes", "name", owner.Name)
	}
	if s.WantedCopies() == 1 {
		s.DesiredCopyCount = 2
		return circlestate.Command{UpdateSpace: &circlestate.UpdateSpace{Space: s, IfVersion: s.ModifiedAtIndex}}, nil
	}
	newReplica := placement.Replica{ID: p.NextReplicaID, Box: to[i].ID, Role: placement.Learner}
	if len(p.Replicas) >= s.WantedCopies() {
		last := len(p.Replicas) - 1
		if b, _ := v.Roster().Box(p.Replicas[last].Box); b.KeeperID == s.OwnerID {
			last--
		}
		newReplica.Role = p.Replicas[last].Role
		p.Replicas = slices.Delete(p.Replicas, last, last+1)
	}
	return circlestate.Command{SetPlacement: &circlestate.SetPlacement{Shard: space, IfVersion: p.ModifiedAtIndex, Replicas: append(p.Replicas, newReplica), NextReplicaID: p.NextReplicaID + 1}}, nil
}
