package boot

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"path/filepath"

	"redhen/appliance/circle"
	"redhen/appliance/feature/backups/backup"
	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/partner"
	"redhen/appliance/health/facts"
	"redhen/appliance/i18n/usererror"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
)

func (a *Appliance) openPartners() {
	a.partners = partner.New(partner.Config{
		BoxKey: a.boxIdentity.Key, Host: a.p2pHost, Transport: a.peerTransport, Logger: a.log,
		StateFile: filepath.Join(a.dataPath, statedir.PartnersFile), Dir: filepath.Join(a.cfg.StateDir, statedir.PartnerBackupsDir),
		Name: a.nameForPartners, Disk: a.diskForPartners, Uptime: a.totalUptime, SaveTarget: a.savePartnerTarget, MarkTargetLost: a.markPartnerTargetLost,
	})
}

// Partners returns the component that pairs with backup partners and stores their backups.
func (a *Appliance) Partners() *partner.Service { return a.partners }

// backupPartnersFeature lets the circle send backups to partners, and this box store theirs.
func (a *Appliance) backupPartnersFeature() feature {
	a.backups.Register(backup.Partner, backup.Driver{
		Open: func(ctx context.Context, t backup.Target) (format.Store, func() error, error) {
			return a.dialPartner(ctx, t, true)
		},
		OpenSource: func(ctx context.Context, t backup.Target) (format.Source, func() error, error) {
			return a.dialPartner(ctx, t, false)
		},
	})
	if gift := a.firstBoot.ImportedSettings().GiftHints; gift.PartnerTicket != "" { // first boot discards it once there is a circle
		a.p2pHost.AddDirectoryNodes(gift.DirectoryNodes)
		room := a.partners.Room() / 100 * int64(100-cmp.Or(gift.KeeperShare, circle.DefaultGiftShare))
		if _, err := a.partners.Join(string(gift.PartnerTicket), partner.JoinOptions{IsGift: true, ReturnBytes: room, Address: partner.StoringAddress(gift.InviterAddress)}); err != nil {
			a.log.Warn("cannot pair with the giver of this box", "err", err)
		}
	}
	return feature{services: []service{{name: "backup partners", run: a.partners.Run}}}
}

// nameForPartners returns the name of this box's keeper, or "" if the box is in no circle.
func (a *Appliance) nameForPartners() (name string) {
	_ = a.raftNode.ViewCircleState(func(v circlestate.View) error {
		box, _ := v.Roster().Box(a.boxIdentity.ID)
		keeper, _ := v.Account(box.KeeperID)
		name = cmp.Or(keeper.FullName, keeper.LoginName, box.Name)
		return nil
	})
	return name
}

// diskForPartners implements [partner.Config.Disk]. Partners leave the keeper's share alone, and the
// reserve that the circle's other members leave too.
func (a *Appliance) diskForPartners() (limit, free, reserve int64) {
	space, _ := a.diskSpace() // a disk that cannot be measured has no room
	_, own := a.chunkStore.CachedUsage()
	return space.Total / 100 * int64(100-a.circle.KeeperShare()), space.Free, (own+space.Free)/keeperReserveDivisor + 2*facts.DiskReserveBytes
}

// savePartnerTarget implements [partner.Config.SaveTarget].
func (a *Appliance) savePartnerTarget(ctx context.Context, name string, r partner.Remote, mayAdd bool) error {
	if !a.circle.IsClaimed() {
		return circle.ErrNoCircle
	}
	if !a.gateway.IsSecretRotationDue() { // otherwise a thief may learn this key too
		r.LockoutRev = a.circle.Roster().LastLockoutRev()
	}
	raw, _ := json.Marshal(r) // a Remote can always be encoded
	err := a.backups.Update(ctx, r.TargetID(), func(t *backup.Target) { t.Partner = raw })
	if isUnknown := errors.Is(err, fs.ErrNotExist); isUnknown && mayAdd {
		_, err = a.backups.Add(ctx, backup.Target{ID: r.TargetID(), Kind: backup.Partner, Name: name, Partner: raw})
	} else if isUnknown {
		return nil
	}
	return err
}

// markPartnerTargetLost implements [partner.Config.MarkTargetLost].
func (a *Appliance) markPartnerTargetLost(ctx context.Context, storedID string) error {
	for _, t := range a.backups.Targets() {
		if r := (partner.Remote{}); json.Unmarshal(t.Partner, &r) == nil && r.StoredID == storedID {
			return a.backups.MarkLost(ctx, t, partner.ErrReplaced)
		}
	}
	return nil
}

// dialPartner opens a partner's target. The box that runs the backup first replaces a sending key that
// a stolen box, or one that has split off, may know.
func (a *Appliance) dialPartner(ctx context.Context, t backup.Target, isRun bool) (format.Store, func() error, error) {
	var r partner.Remote
	if err := json.Unmarshal(t.Partner, &r); err != nil {
		return nil, nil, err
	}
	if isRun && r.LockoutRev < a.circle.Roster().LastLockoutRev() && !a.gateway.IsSecretRotationDue() && !a.raftNode.Partitioned() {
		next, err := a.partners.ReplaceKey(ctx, t.Name, r)
		if err == nil {
			r, err = next, a.savePartnerTarget(ctx, t.Name, next, false)
		}
		if err != nil {
			return nil, nil, err
		}
	}
	c, err := a.partners.Dial(ctx, t.Name, r)
	if err != nil && t.History.ErrorCode == usererror.From(partner.ErrReplaced).Code() { // the box is still dialled, because it may turn up
		return nil, nil, partner.ErrReplaced
	} else if err != nil {
		return nil, nil, err
	}
	return c, c.Close, nil
}

// partnerFaults returns the names of the partners whose backups at this box are overdue, and of those
// whose old backups wait for the keeper's consent to be deleted.
func (a *Appliance) partnerFaults() (overdue, held []string) {
	for _, b := range a.partners.Stored() {
		if b.IsOverdue {
			overdue = append(overdue, b.Name)
		}
		if b.Usage.NeedsConfirmation() && !b.Usage.KeepsEverything {
			held = append(held, b.Name)
		}
	}
	return overdue, held
}
