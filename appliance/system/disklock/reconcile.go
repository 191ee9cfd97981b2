package disklock

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"slices"
	"time"

	"redhen/appliance/system/disklock/datadir"
	"redhen/board/disk/fscrypt"
	"redhen/provision/p2p/unlock"
	"redhen/provision/roster"
	"redhen/provision/statedir"
	"redhen/provision/statedir/clearkey"
)

// reconcile does whatever is due. Every step can be repeated. No failure skips the decision about
// the clear key, and that decision needs no quorum.
func (m *Manager) reconcile(ctx context.Context) error {
	self := m.cfg.Host.Self()
	m.peers.mirror(m.readCircle, self)
	m.peers.pruneRequests(m.connectedBoxes)
	m.cfg.Host.SetUnlockIdentities(m.peers.unlockIdentities())
	v := m.readCircle()
	if !v.policy.IsDecided && m.key == nil && *m.settings.Load() == (settings{}) {
		return errors.Join(m.deleteStolenKeys(ctx, v), m.logQueuedEvents(ctx))
	}
	isAlone := v.roster != nil && len(v.helpers(self)) == 0
	settingsErr := m.updateSettings(func(s *settings) {
		*s = s.following(v.policy)
		s.Mode = cmp.Or(s.Mode, v.records[self].Mode) // the record is the backup of a lost file
		s.WantsTrial = s.wantsLock() && s.Mode != ModeAlways && !s.IsTested && !isAlone
	})
	c := conditions{settings: *m.settings.Load(), isAlone: isAlone, hasOldRelay: m.cfg.Host.HasRelayWithoutUnlockSupport()}
	if c.stage, c.err = m.cfg.DataDir.Stage(); c.err == nil {
		c.err = m.prepareKey(ctx, v, c)
	}
	m.checkHelpIfDue(ctx, v)
	if ctx.Err() != nil {
		return nil // a step that a shutdown has interrupted is no reason to write the clear key
	}
	c.err = cmp.Or(c.err, m.migrationErr(c.stage))
	isReady := v.level >= formatLevel && m.isReadyToMigrate(c)
	if isReady {
		c.err, c.turnDetail = settingsErr, m.turnDetail
	}
	record, keyErr := m.applyClearKeyRule(c)
	if record.Escrow.Key == nil {
		record.Escrow = v.records[self].Escrow // this may be the last copy of the key
	}
	err := errors.Join(settingsErr, keyErr, m.publish(ctx, v, self, record), m.deleteStolenKeys(ctx, v), m.logQueuedEvents(ctx), m.releaseTurn(ctx))
	if m.turnDetail = ""; !isReady {
		return err
	}
	if err == nil {
		err = m.takeTurn(ctx)
	}
	m.turnDetail = DetailNoQuorum // what else fails here is a change of the circle state
	if errors.Is(err, ErrTurnTaken) {
		m.turnDetail = DetailTurnTaken
	}
	return err
}

// prepareKey creates the disk key when it is first needed, and keeps the key slots up to date.
func (m *Manager) prepareKey(ctx context.Context, v circleView, c conditions) error {
	switch {
	case c.stage == datadir.Unencrypted && !c.wantsEncryption():
		return nil
	case c.stage == datadir.Unencrypted:
		if err := m.checkSupport(); err != nil {
			return err
		}
		if err := m.cfg.DataDir.CheckSpace(); err != nil {
			return err
		}
		if m.key == nil {
			m.key, m.slots = new(fscrypt.Key), keySlots{}
			rand.Read(m.key[:])
		}
		return m.updateSlots(ctx, v)
	case m.key == nil: // the kernel has kept the key since an earlier process, and its file is lost
		key, ok := toKey(v.records[m.cfg.Host.Self()].Escrow.Key)
		if !ok || m.cfg.DataDir.Unlock(key) != nil {
			return ErrNoKey
		}
		m.key = &key
	}
	return errors.Join(m.cfg.storeKeyInside(*m.key), m.updateSlots(ctx, v))
}

// checkSupport caches its result, because the probe writes to the disk.
func (m *Manager) checkSupport() error {
	isFinal := m.supportErr == nil || errors.Is(m.supportErr, fscrypt.ErrUnsupportedFileSystem)
	if m.probedAt.IsZero() || !isFinal && time.Since(m.probedAt) >= checkInterval {
		m.supportErr, m.probedAt = m.cfg.DataDir.CheckSupport(), time.Now()
	}
	return m.supportErr
}

// updateSlots returns nil if the key slots on the disk are current and a person can open one.
func (m *Manager) updateSlots(ctx context.Context, v circleView) error {
	if m.slots.identity().IsZero() {
		m.slots.IdentitySeed = make([]byte, ed25519.SeedSize)
		rand.Read(m.slots.IdentitySeed)
	}
	if me, ok := v.roster.Box(m.cfg.Host.Self()); ok {
		m.slots.setCodes(*m.key, v.roster.Circle(), v.policy)
		m.slots.RelayCredentials = m.cfg.Host.UnlockRelayCredentials(m.slots.identity().BoxID())
		if keepers, ok := m.keeperAccounts(v.roster, me); ok {
			names, err := m.slots.setKeepers(ctx, m.cfg.Hasher, *m.key, keepers)
			if err != nil {
				return err
			}
			if err := store(m.cfg.StateDir, statedir.KeySlotNamesFile, names); err != nil { // the slots work without names
				m.cfg.Logger.Warn("cannot store the names of the key slots", "err", err)
			}
		}
	}
	if len(m.slots.Passwords)+len(m.slots.Codes) == 0 {
		return ErrNoCode
	}
	return store(m.cfg.StateDir, statedir.KeySlotsFile, m.slots)
}

// checkHelpIfDue finds out whether another house would unlock this box. After a change of key or
// router the first check fails, and a retry succeeds once the new record is published.
func (m *Manager) checkHelpIfDue(ctx context.Context, v circleView) {
	if m.tagHashes == nil {
		m.tagHashes = v.records[m.cfg.Host.Self()].Escrow.TagHashes
	}
	if m.key == nil || !m.settings.Load().wantsLock() || time.Now().Before(m.nextCheck) {
		return
	}
	m.refreshRouterTag(ctx)
	if m.isHelped = m.askHelpers(ctx, v); m.isHelped {
		m.helpedAt, m.nextCheck, m.checkDelay = time.Now(), time.Now().Add(checkInterval), 0
		return
	}
	m.checkDelay = backOff(m.checkDelay)
	m.nextCheck, m.helpDetail = time.Now().Add(m.checkDelay), m.explainFailedCheck(v)
}

// explainFailedCheck returns the [BoxStatus.Detail] that says why no other house has sent the key.
func (m *Manager) explainFailedCheck(v circleView) string {
	connected := m.connectedBoxes()
	switch {
	case !slices.ContainsFunc(v.helpers(m.cfg.Host.Self()), func(b roster.Box) bool { return slices.Contains(connected, b.ID) }):
		return DetailNoHouseOnline
	case m.routerTag == nil:
		return DetailNoRouter
	}
	return DetailKeyUnconfirmed
}

func (m *Manager) refreshRouterTag(ctx context.Context) {
	if m.routerTag = m.cfg.routerTag(ctx, m.slots.identity()); m.routerTag == nil {
		return
	}
	if hash := sha256.Sum256(m.routerTag); !slices.Contains(m.tagHashes, hash) {
		m.tagHashes = append([][32]byte{hash}, m.tagHashes[:min(len(m.tagHashes), maxKnownTags-1)]...)
	}
}

// askHelpers reports whether a box in another house returns the disk key for the current router.
func (m *Manager) askHelpers(ctx context.Context, v circleView) bool {
	connected := m.connectedBoxes()
	for _, b := range v.helpers(m.cfg.Host.Self()) {
		if m.routerTag == nil || !slices.Contains(connected, b.ID) {
			continue
		}
		askCtx, cancel := context.WithTimeout(ctx, requestTimeout)
		r, err := unlock.Ask(askCtx, m.cfg.Host, b.ID, m.routerTag)
		cancel()
		if err == nil && bytes.Equal(r.Key, m.key[:]) {
			return true
		}
	}
	return false
}

// applyClearKeyRule writes or erases the clear key, and returns the record that reports the result.
func (m *Manager) applyClearKeyRule(c conditions) (r boxRecord, err error) {
	c.isHelped, c.unhelpedFor, c.helpDetail = m.isHelped, time.Since(m.helpedAt), m.helpDetail
	c.isWiped = m.cfg.DataDir.IsWiped()
	c.hasClearKey, c.holdsClearKey = clearkey.Exists(m.cfg.StateDir), m.holdsClearKey
	r = boxRecord{Mode: c.Mode, IsEncrypted: c.stage != datadir.Unencrypted, HasFormerCode: len(m.slots.Codes) > 1}
	if r.State, r.Detail = c.state(); r.State != StateLocked {
		err = m.writeClearKey()
	} else if c.hasClearKey {
		err = clearkey.Erase(m.cfg.StateDir)
	}
	if err != nil {
		r.State, r.Detail = StateFailed, err.Error()
	}
	if id := m.slots.identity(); m.key != nil && !id.IsZero() {
		r.Escrow = escrow{UnlockID: id.BoxID(), Key: m.key[:], TagHashes: m.tagHashes}
	}
	if last := m.report.Load(); last != nil && last.State == StateFailed && r.State == StateFailed {
		r.Detail = last.Detail // each change of the record triggers a retry, and error texts can vary
	} else if last == nil || last.State != r.State || last.Detail != r.Detail {
		m.cfg.Logger.Info("disk lock state changed", "state", r.State, "detail", r.Detail)
	}
	m.report.Store(new(r))
	return r, err
}

func (m *Manager) writeClearKey() error {
	if m.key == nil {
		return nil
	}
	return clearkey.Write(m.cfg.StateDir, *m.key)
}

// migrationErr returns the error that currently holds up the migration.
func (m *Manager) migrationErr(stage datadir.Stage) (err error) {
	switch {
	case stage == datadir.Moving || stage == datadir.Wiping:
		_, err = m.cfg.DataDir.Progress()
	case stage != datadir.Done && time.Since(m.startedAt) < migrationRetryDelay:
		err = m.cfg.MigrationErr
	}
	return err
}

// isReadyToMigrate reports whether a step is due for which the box must close its storage.
func (m *Manager) isReadyToMigrate(c conditions) bool {
	if c.err != nil || !c.wantsEncryption() || m.holdsClearKey {
		return false
	}
	return c.stage == datadir.WipePending || c.stage == datadir.Unencrypted && (m.isHelped || c.Mode == ModeAlways)
}

func (m *Manager) takeTurn(ctx context.Context) error {
	if err := m.cfg.SetRestartTurn(ctx, true); err != nil {
		return err
	}
	_ = m.updateSettings(func(s *settings) { s.HoldsTurn = true }) // the turn also expires by itself
	return ErrRestartToMigrate
}

func (m *Manager) releaseTurn(ctx context.Context) error {
	if !m.settings.Load().HoldsTurn || m.cfg.IsRestricted() {
		return nil
	}
	if err := m.cfg.SetRestartTurn(ctx, false); err != nil {
		return err
	}
	return m.updateSettings(func(s *settings) { s.HoldsTurn = false })
}
