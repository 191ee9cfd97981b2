package boot

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/feature/backups/backup"
	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/partner"
	"redhen/appliance/feature/backups/rebuild"
	"redhen/appliance/feature/backups/restoreui"
	"redhen/appliance/i18n"
	"redhen/provision/pair"
	"redhen/provision/pair/ticket"
)

// restoreFeature restores a circle from a backup onto a blank box.
func (a *Appliance) restoreFeature() feature {
	box := rebuild.Box{StateDir: a.cfg.StateDir, Key: a.boxIdentity.Key, Hasher: account.NewHasher(a.cfg.PasswordHashCost), Fscrypt: a.cfg.Fscrypt, FreeSpace: a.freeSpace}
	m := &rebuild.Manager{Box: box, Open: a.openBackupToRestore, Probe: a.p2pHost.Probe, IsClaimed: a.circle.WasEverClaimed, Logger: a.log}
	m.LimitSearch = a.limitSurvivorSearch
	isGift := func() bool { s := a.firstBoot.State(); return s.IsGift && !s.HasClaimCode || s.IsGiftJoining() }
	pages := &restoreui.Pages{
		Manager:     m,
		Records:     rebuild.Records{Vault: a.gateway.Vault},
		Disks:       a.usbDisks,
		ClaimGuard:  a.claimGuard,
		IsGift:      isGift,
		CanSetClock: a.cfg.SetClock != nil,
		Rejoin:      a.rejoinRestoredCircle,
	}
	return feature{
		pages:    a.pagesWithKey(pages),
		services: []service{{name: "restore", run: m.Run, outlivesRequests: true}, {name: "restored targets", run: a.replaceLostTargets}},
	}
}

// ReadIPFSChoice returns what the keeper of a box has chosen for the IPFS directory.
func ReadIPFSChoice(stateDir string, log *slog.Logger) rebuild.IPFSChoice {
	o := loadDirectoryOptions(stateDir, log)
	return rebuild.IPFSChoice{IsOff: o.DisableIPFS || !isPublicDHTEnabled(stateDir), Bootstrap: o.IPFSBootstrap}
}

// limitSurvivorSearch makes a blank box follow the choice in a backup, until undo is called.
func (a *Appliance) limitSurvivorSearch(choice rebuild.IPFSChoice) (undo func()) {
	if !choice.IsOff && len(choice.Bootstrap) == 0 {
		return func() {}
	}
	own := a.cfg.hostConfig(a.boxIdentity.Key, a.boxIdentity.IsKeyless).Directories
	if a.p2pHost.SetDirectoryOptions(choice.Restrict(own)) != nil { // the default contacts must not stand in
		_ = a.p2pHost.SetDirectoryOptions(rebuild.IPFSChoice{IsOff: true}.Restrict(own)) // the box's own options are valid
	}
	return func() { _ = a.applyDirectories() }
}

// finishRestore switches a blank box to the circle that it has downloaded, if there is one.
func (a *Appliance) finishRestore() error {
	box := rebuild.Box{StateDir: a.cfg.StateDir, Fscrypt: a.cfg.Fscrypt}
	a.advanceClock(box.DownloadedBackupTime())
	if finished, err := box.Finish(); err != nil || !finished {
		return err
	}
	useClearKey(a.cfg)
	return nil
}

// advanceClock sets the clock to the time of a backup if it is behind that. Without a time server, the
// clock of a new box starts at the build time of its release, and a restored box has no peer to ask.
func (a *Appliance) advanceClock(backupTime time.Time) {
	if a.cfg.SetClock == nil || !time.Now().Before(backupTime) {
		return
	}
	if err := a.cfg.SetClock(backupTime); err != nil {
		a.log.Warn("cannot set the clock to the time of the backup", "err", err)
		return
	}
	a.log.Info("clock set from the backup", "to", backupTime.UTC())
}

// openBackupToRestore opens a backup. The other disks at the box that the code opens become its mirrors.
func (a *Appliance) openBackupToRestore(ctx context.Context, at rebuild.Location, code format.Code, onWords func([]pair.VerificationWord)) (*rebuild.Backup, error) {
	b, err := a.openChosenBackups(ctx, at, code, onWords)
	if err != nil || a.usbDisks == nil {
		return b, err
	}
	for _, v := range a.usbDisks.Volumes() {
		if v.ID == at.VolumeID || len(v.Backups) == 0 {
			continue
		}
		if mirror, err := a.openBackupAt(ctx, rebuild.Location{VolumeID: v.ID}, code, onWords); err == nil {
			b.AddMirror(mirror)
		}
	}
	return b, nil
}

// openChosenBackups opens both a directory or disk and a partner, if at names both.
func (a *Appliance) openChosenBackups(ctx context.Context, at rebuild.Location, code format.Code, onWords func([]pair.VerificationWord)) (*rebuild.Backup, error) {
	nearby := rebuild.Location{Dir: at.Dir, VolumeID: at.VolumeID}
	if at.Ticket == "" || nearby == (rebuild.Location{}) {
		return a.openBackupAt(ctx, at, code, onWords)
	}
	remote := rebuild.Location{Ticket: at.Ticket}
	local, err := a.openBackupAt(ctx, nearby, code, onWords)
	isUseless := errors.Is(err, format.ErrWrongCode) || errors.Is(err, format.ErrNoBackup) || format.IsLost(err)
	if isUseless && at.VolumeID != "" { // the page selects a disk by itself
		return a.openBackupAt(ctx, remote, code, onWords)
	}
	if err != nil {
		return nil, err
	}
	friends, err := a.openBackupAt(ctx, remote, code, onWords)
	if err != nil {
		return nil, errors.Join(err, local.Close())
	}
	return rebuild.Combine(local, friends), nil
}

func (a *Appliance) openBackupAt(ctx context.Context, at rebuild.Location, code format.Code, onWords func([]pair.VerificationWord)) (*rebuild.Backup, error) {
	if at.Ticket != "" {
		conn, err := a.partners.DialForRestore(ctx, at.Ticket, false, func(p partner.Pairing) { onWords(p.Words) })
		if err != nil {
			return nil, err
		}
		list, err := format.ListForRestore(ctx, conn, code)
		if at.TargetID = conn.TargetID; err != nil {
			conn.Close()
			return nil, err
		}
		return &rebuild.Backup{Location: at, Source: conn, Snapshots: list, Close: conn.Close}, nil
	} else if at.VolumeID == "" || a.usbDisks == nil {
		return rebuild.OpenDir(ctx, at.Dir, code)
	}
	disk, err := a.usbDisks.Mount(at.VolumeID, false)
	if err != nil {
		return nil, err
	}
	b, err := rebuild.OpenDir(ctx, disk.Path, code)
	if err != nil {
		return nil, errors.Join(disk.Close(), err)
	}
	b.Location, b.Close = at, disk.Close
	return b, nil
}

// replaceLostTargets runs once after a restore. It makes the box back up to the directory or disk that
// it was restored from, and removes the other ones, which no box has any more. If the restore has
// lost files, it marks that backup as damaged.
func (a *Appliance) replaceLostTargets(ctx context.Context) error {
	records := rebuild.Records{Vault: a.gateway.Vault}
	if !a.circle.IsClaimed() || a.raftNode.WaitCircleStateApplied(ctx) != nil || records.Get().Source == nil {
		return nil
	}
	record, source, err := records.Get(), records.Get().Source, error(nil)
	t := backup.Target{ID: source.TargetID, Kind: backup.Directory, Path: source.Dir}
	for _, old := range a.backups.Targets() {
		if old.VolumeID != "" && old.VolumeID == source.VolumeID {
			t.Name = old.Name
		}
	}
	if source.VolumeID != "" {
		t.Kind, t.VolumeID, t.Name = backup.Disk, source.VolumeID, cmp.Or(a.usbVolumeName(source.VolumeID), t.Name, "USB")
	}
	if t.ID == "" {
		t, err = a.backups.Add(ctx, t)
	}
	if err == nil { // a backup does not contain its own result
		err = a.backups.Update(ctx, t.ID, func(t *backup.Target) { t.History.LastBackup, t.History.Bytes = record.BackupTime, record.BackupBytes })
	}
	for _, old := range a.backups.Targets() { // after an error they stay, and report that their box has left
		if err == nil && old.Box != "" && !a.circle.Roster().IsActive(old.Box) {
			err = a.backups.Drop(ctx, old)
		}
	}
	if err == nil && record.LacksFiles {
		err = a.backups.MarkDamaged(ctx, t.ID)
	}
	if err = errors.Join(err, records.Update(ctx, func(r *rebuild.Record) { r.Source = nil })); err != nil {
		a.log.Warn("cannot continue the backups after the restore", "err", err)
	}
	return nil
}

// rejoinRestoredCircle makes this box ask to rejoin through the box that has issued a ticket.
func (a *Appliance) rejoinRestoredCircle(ctx context.Context, ticketText string) error {
	t, err := ticket.Parse(ticketText)
	if err != nil {
		return err
	}
	j := pair.Joiner{Host: a.p2pHost, Ticket: t, Logger: a.log}
	if pair.FindInviter(ctx, j) != nil {
		err = i18n.Conflict("restored-box-offline", "rebuild.error.unreachable")
	} else if err = a.rejoinManager.FollowRestored(ctx, t.InviterID); err == nil {
		return nil // the connection is needed until the restored box counts as a member
	}
	pair.DisconnectInviter(j)
	return err
}
