package disklock

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"

	"redhen/appliance/account"
	"redhen/appliance/i18n"
	"redhen/appliance/system/papercode"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// The methods in this file carry out a keeper's commands. The caller authenticates the keeper.

// Errors that a keeper can cause.
var (
	ErrFormatLevel = i18n.Conflict("needs-update", "lock.error.needs-update")
	ErrWrongSecret = newWrongSecret(nil, "lock.error.wrong-secret")
	ErrNoCode      = i18n.Conflict("no-recovery-code", "lock.error.no-recovery-code")
	ErrNoRequest   = i18n.Conflict("no-unlock-request", "lock.error.no-unlock-request")
	ErrNoKey       = i18n.Conflict("no-disk-key", "lock.error.no-disk-key")
	ErrInvalidMode = i18n.Conflict("invalid-mode", "lock.error.invalid-mode")
)

// These errors say why something that looks like a recovery code is wrong.
var (
	errMistypedCode = newWrongSecret(ErrWrongSecret, "lock.code.mistyped")
	errOtherCode    = newWrongSecret(ErrWrongSecret, "lock.code.other")
)

// ThrottledError means that a password was not tried, because too many were wrong.
type ThrottledError = account.ThrottledError

func (m *Manager) updatePolicy(ctx context.Context, change func(*policy) error) error {
	for {
		v := m.readCircle()
		if v.level < formatLevel {
			return ErrFormatLevel
		}
		if err := change(&v.policy); err != nil {
			return err
		}
		put := circlestate.PutSealedValue{Name: policyName, Value: wire.MustMarshal(v.policy), Conditional: true, IfVersion: v.policyVersion}
		if err := m.propose(ctx, put); !errors.Is(err, errConflict) {
			return err
		}
	}
}

// NewRecoveryCode generates a recovery code. The previous code keeps working until
// [Manager.Enable] confirms the new one.
func (m *Manager) NewRecoveryCode(ctx context.Context) (string, error) {
	code := papercode.DiskRecovery.New()
	if err := m.updatePolicy(ctx, func(p *policy) error { p.PendingCode = code; return nil }); err != nil {
		return "", err
	}
	return papercode.InGroups(code, papercode.GroupLen), nil
}

// RecoveryCode returns the unconfirmed recovery code if there is one, and otherwise the current one.
func (m *Manager) RecoveryCode() (string, error) {
	p := m.readCircle().policy
	if code := cmp.Or(p.PendingCode, p.Code); code != "" {
		return papercode.InGroups(code, papercode.GroupLen), nil
	}
	return "", ErrNoCode
}

// EnsureRecoveryCode is like [Manager.RecoveryCode], but generates a code if the circle has none.
// Printed copies therefore stay valid when locking is turned off and on again.
func (m *Manager) EnsureRecoveryCode(ctx context.Context) (string, error) {
	if code, err := m.RecoveryCode(); err == nil {
		return code, nil
	}
	return m.NewRecoveryCode(ctx)
}

// Enable confirms the new or the current recovery code, given its last group or all of it. That
// revokes all other codes. If locking is off, Enable turns it on. The password of the keeper by
// then opens every box, for as long as that person is a keeper.
func (m *Manager) Enable(ctx context.Context, by ident.AccountID, lastGroup string) error {
	var event string
	err := m.updatePolicy(ctx, func(p *policy) error {
		if event = ""; papercode.Confirms(lastGroup, p.PendingCode) {
			p.Code, event = p.PendingCode, eventNewCode
		} else if !papercode.Confirms(lastGroup, p.Code) {
			return ErrWrongSecret
		}
		if !p.Enabled {
			p.IsDecided, p.Enabled, p.EnabledBy, event = true, true, by, eventEnabled
		}
		p.PendingCode, p.CheckedAt = "", m.cfg.Node.AgreedTime().UnixMilli()
		p.Confirmations++
		return nil
	})
	if err == nil && event != "" {
		m.queueEvent(event, by, m.cfg.Host.Self())
	}
	return err
}

// Disable turns locking off. This box writes its clear key before Disable returns, and each other
// box when it learns of the change. Nothing is decrypted.
func (m *Manager) Disable(ctx context.Context, by ident.AccountID) error {
	if err := m.updatePolicy(ctx, func(p *policy) error { p.IsDecided, p.Enabled = true, false; return nil }); err != nil {
		return err
	}
	m.queueEvent(eventDisabled, by, m.cfg.Host.Self())
	return m.runCommand(ctx, m.writeClearKey)
}

// SetMode sets the mode of this box. It needs no quorum.
func (m *Manager) SetMode(ctx context.Context, mode Mode) error {
	if mode != ModeFriends && mode != ModeNever && mode != ModeAlways {
		return ErrInvalidMode
	}
	if m.readCircle().level < formatLevel {
		return ErrFormatLevel
	}
	return m.runCommand(ctx, func() error {
		if err := m.updateSettings(func(s *settings) { s.Mode = mode }); err != nil || mode != ModeNever {
			return err
		}
		me, _ := m.cfg.Roster().Box(m.cfg.Host.Self())
		m.queueEvent(eventNever, me.KeeperID, me.ID)
		return m.writeClearKey()
	})
}

// Approve lets a box in [Status.Requests] have its key once, within ten minutes. It needs no quorum.
func (m *Manager) Approve(by ident.AccountID, box ident.BoxID) error {
	err := m.peers.approve(box)
	if err == nil {
		m.queueEvent(eventApproved, by, box)
	}
	return err
}

// DiskKey returns the key of a box in the form that [Unlocker.Unlock] accepts.
func (m *Manager) DiskKey(box ident.BoxID) (string, error) {
	key := m.readCircle().records[box].Escrow.Key
	if len(key) == 0 {
		key = load[peerFile](m.cfg.StateDir, statedir.PeerKeysFile).Boxes[box].Escrow.Key
	}
	if len(key) == 0 {
		return "", ErrNoKey
	}
	return papercode.InGroups(hex.EncodeToString(key), keyGroupLen), nil
}

// CheckSecret verifies that secret is the circle's recovery code or opens a key slot of this box.
// It records a success in [Status.CheckedAt].
func (m *Manager) CheckSecret(ctx context.Context, secret string) error {
	if code, ok := papercode.DiskRecovery.Parse(secret); !ok || code != m.readCircle().policy.Code {
		if _, err := load[keySlots](m.cfg.StateDir, statedir.KeySlotsFile).open(ctx, m.cfg.Hasher, m.throttler, secret); err != nil {
			return err
		}
	}
	return m.updatePolicy(ctx, func(p *policy) error { p.CheckedAt = m.cfg.Node.AgreedTime().UnixMilli(); return nil })
}

// WithClearKey writes the clear key, in every mode, and calls scheduleRestart. If that succeeds,
// the key stays on the disk until the box has restarted.
func (m *Manager) WithClearKey(ctx context.Context, scheduleRestart func() error) error {
	return m.runCommand(ctx, func() error {
		err := m.writeClearKey()
		if err == nil {
			err = scheduleRestart()
		}
		m.holdsClearKey = m.holdsClearKey || err == nil
		return err
	})
}

// PrepareUpdateRestart makes sure that the next start needs no person, because an update that
// waits for one is rolled back. It writes the clear key unless another house answers right now.
func (m *Manager) PrepareUpdateRestart(ctx context.Context) error {
	return m.runCommand(ctx, func() error {
		if m.key == nil {
			return nil
		}
		m.refreshRouterTag(ctx)
		if !m.cfg.Host.HasRelayWithoutUnlockSupport() && m.askHelpers(ctx, m.readCircle()) {
			return nil
		}
		m.holdsClearKey = true
		return m.writeClearKey()
	})
}
