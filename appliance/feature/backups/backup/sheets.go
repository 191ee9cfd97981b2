package backup

import (
	"context"
	"slices"

	"redhen/appliance/feature/backups/format"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// voidSheetsLevel is the format level from which the vault lists the keepers whose sheet, the printed
// backup code, no longer opens new backups.
const voidSheetsLevel = 5

// keepersExcept returns the keepers of the active boxes, without the given account.
func (s *Service) keepersExcept(except ident.AccountID) (keepers []ident.AccountID) {
	for _, box := range s.roster().ActiveBoxes() {
		if box.KeeperID != "" && box.KeeperID != except && !slices.Contains(keepers, box.KeeperID) {
			keepers = append(keepers, box.KeeperID)
		}
	}
	return keepers
}

// HasVoidSheet reports whether the backup code was replaced, and the keeper has not seen the new one.
func (s *Service) HasVoidSheet(keeper ident.AccountID) bool {
	r, _ := s.keys() // without keys there is no sheet
	return slices.Contains(r.VoidSheets, keeper)
}

// NoteCodeSeen notes that a keeper has seen code, unless that has been replaced meanwhile.
func (s *Service) NoteCodeSeen(ctx context.Context, keeper ident.AccountID, code format.Code) error {
	if !s.HasVoidSheet(keeper) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	_, err := s.updateKeys(ctx, func(r *keyRecord) {
		if len(r.Keys) > 0 && r.Keys.Code() == code {
			r.VoidSheets = slices.DeleteFunc(r.VoidSheets, func(id ident.AccountID) bool { return id == keeper })
		}
	})
	return err
}

// mailKeepers tells keepers that this box has replaced the code. It tries each email once, because a
// mail server may lock out a client that keeps failing.
func (s *Service) mailKeepers(ctx context.Context) {
	var keepers []ident.AccountID
	s.locked(func() {
		keepers = s.unmailedKeepers
		s.unmailedKeepers = nil
	})
	for _, keeper := range keepers {
		ctx, cancel := context.WithTimeout(ctx, writeTimeout)
		err := s.cfg.SendMail(ctx, keeper, func(tr *i18n.Translator) (subject, text string) {
			return tr.Translate("backups.code.void"), tr.Translate("backups.code.void.text")
		})
		cancel()
		if err != nil {
			s.cfg.Logger.Warn("cannot tell a keeper that the backup code was replaced", "err", err)
		}
	}
}
