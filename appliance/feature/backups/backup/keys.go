package backup

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"

	"redhen/appliance/account/vault"
	"redhen/appliance/feature/backups/format"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// keysVaultName names the keys. They outlast the last target, so that it can be added again.
const keysVaultName = "backup/keys"

// keyRecord is the vault's record of the circle's backup keys.
type keyRecord struct {
	Keys      format.Keys            `json:"keys"`
	CodeState status.BackupCodeState `json:"code_state,omitempty"`
	// LockoutRev is the roster revision of the last theft or split before the newest key was made.
	LockoutRev uint64 `json:"lockout_rev,omitempty"`
	// VoidSheets lists the keepers who have not seen the code since it was replaced; see [voidSheetsLevel].
	VoidSheets []ident.AccountID `json:"void_sheets,omitempty"`
}

func (s *Service) keys() (r keyRecord, err error) {
	raw, err := s.cfg.Vault.Get(keysVaultName)
	if errors.Is(err, fs.ErrNotExist) {
		return r, ErrNoTargets
	} else if err == nil {
		err = json.Unmarshal(raw, &r)
	}
	return r, err
}

// updateKeys changes the record, which is empty if the circle has no keys. change must be idempotent.
func (s *Service) updateKeys(ctx context.Context, change func(*keyRecord)) (r keyRecord, err error) {
	err = s.cfg.Vault.Update(ctx, keysVaultName, func(old []byte) ([]byte, error) {
		if r = (keyRecord{}); old != nil {
			if err := json.Unmarshal(old, &r); err != nil {
				return nil, err
			}
		}
		change(&r)
		return json.Marshal(r)
	})
	return r, err
}

// RestoreKeys stores the keys of the code that has opened a backup in the vault of the circle that is
// being restored from it. An earlier snapshot would bring back a code that the keeper has thrown away.
// The code counts as saved, because somebody has just entered it.
func RestoreKeys(ctx context.Context, v *vault.Vault, keys format.Keys) error {
	return v.Update(ctx, keysVaultName, func(old []byte) ([]byte, error) {
		var r keyRecord
		_ = json.Unmarshal(old, &r)   // only the keys are essential
		if len(r.Keys) <= len(keys) { // otherwise the code was replaced while the backup ran
			r.Keys = keys
			r.CodeState = status.BackupCodeSaved
		}
		return json.Marshal(r)
	})
}

// addKey adds a generation of keys to old, unless another box has just done so. If that replaces the
// code, it tells all keepers except by, who may be empty.
func (s *Service) addKey(ctx context.Context, old keyRecord, state status.BackupCodeState, by ident.AccountID) (keyRecord, error) {
	next := keyRecord{Keys: old.Keys.Rotated(), CodeState: state, LockoutRev: old.LockoutRev}
	var others []ident.AccountID
	if state == status.BackupCodeReplaced {
		others = s.keepersExcept(by)
	}
	level, err := circlestate.ReadChecked(s.cfg.Node, circlestate.View.FormatLevel)
	if err != nil {
		return old, err
	}
	if level >= voidSheetsLevel {
		next.VoidSheets = others
	}
	// A key that a stolen box could decrypt must be replaced again.
	if rev := s.roster().LastLockoutRev(); !s.cfg.IsVaultExposed() {
		next.LockoutRev = rev
	}
	r, err := s.updateKeys(ctx, func(r *keyRecord) {
		if len(r.Keys) == len(old.Keys) {
			*r = next
		}
	})
	// After a theft or split, the alert about the unsaved code reaches the keepers.
	if err == nil && by != "" && r.Keys.Code() == next.Keys.Code() {
		s.locked(func() { s.unmailedKeepers = others })
	}
	return r, err
}

// currentKeys returns the keys for a new backup. It replaces them once after each theft or split, as
// soon as the vault has a new secret to protect the new keys.
func (s *Service) currentKeys(ctx context.Context) (format.Keys, error) {
	r, err := s.keys()
	if err == nil && r.LockoutRev < s.roster().LastLockoutRev() && !s.cfg.IsVaultExposed() {
		ctx, cancel := context.WithTimeout(ctx, writeTimeout)
		defer cancel()
		r, err = s.addKey(ctx, r, status.BackupCodeReplaced, "")
	}
	return r.Keys, err
}

// Code returns the backup code, and logs that the keeper by has seen it. The caller must have checked
// that keeper's password.
func (s *Service) Code(by ident.AccountID) (format.Code, error) {
	r, err := s.keys()
	if err != nil {
		return "", err
	}
	s.audit("backup-code-shown", by, "")
	return r.Keys.Code(), nil
}

// ReplaceCode replaces the code and the key for new data, and returns the new code. That code opens
// all backups of a target after the target's next run. The old one opens only the earlier backups.
func (s *Service) ReplaceCode(ctx context.Context, by ident.AccountID) (format.Code, error) {
	r, err := s.keys()
	if err == nil {
		r, err = s.addKey(ctx, r, status.BackupCodeReplaced, by)
	}
	if err != nil {
		return "", err
	}
	s.audit("backup-code-replaced", by, "")
	return r.Keys.Code(), nil
}

// ConfirmCode notes that a keeper has saved the code, if typed is the end of the current code.
// Otherwise it returns [format.ErrWrongCode].
func (s *Service) ConfirmCode(ctx context.Context, typed string) error {
	seen, err := s.keys()
	if err != nil {
		return err
	} else if !seen.Keys.Code().IsConfirmedBy(typed) {
		return format.ErrWrongCode
	} else if seen.CodeState == status.BackupCodeSaved {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	_, err = s.updateKeys(ctx, func(r *keyRecord) {
		if len(r.Keys) == len(seen.Keys) {
			r.CodeState = status.BackupCodeSaved
		}
	})
	return err
}

// CodeState says whether a keeper still has to save the code.
func (s *Service) CodeState() status.BackupCodeState {
	r, _ := s.keys() // without keys there is nothing to save
	return r.CodeState
}
