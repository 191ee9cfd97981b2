package firstboot

import (
	"cmp"
	"context"
	"crypto/subtle"
	"strings"

	"redhen/provision/bootconfig"
)

// Survivor continues a circle of which only this box is left. [circle.Circle] implements it.
type Survivor interface {
	IsCutOff() bool
	OtherHouseNames() []string
	Inherit(ctx context.Context, houses []string, login, password string) error
}

// CanInherit reports whether the SD card requests a password reset that too few houses are online
// to confirm. If the other houses are lost, the person who wrote the request may inherit the box.
func (s *Setup) CanInherit() bool {
	return s.cfg.Survivor != nil && s.ImportedSettings().PasswordReset.Requested && s.cfg.Survivor.IsCutOff()
}

// OtherHouseNames returns the houses that [Setup.Inherit] declares lost.
func (s *Setup) OtherHouseNames() []string { return s.cfg.Survivor.OtherHouseNames() }

// MatchesResetPassword reports whether typed is the new password that the SD card requests. Only a
// person with physical access to the box knows it. The caller must throttle guesses.
func (s *Setup) MatchesResetPassword(typed string) bool {
	want := strings.TrimSpace(string(s.ImportedSettings().PasswordReset.NewPassword))
	return want != "" && subtle.ConstantTimeCompare([]byte(strings.TrimSpace(typed)), []byte(want)) == 1
}

// Inherit continues the circle with only this box, and ends the SD card's request. See
// [circle.Circle.Inherit] for login and password. An empty password stands for the one on the card.
// The caller must check that the user has physical access to the box.
func (s *Setup) Inherit(ctx context.Context, login, password string) error {
	s.resetSlot <- struct{}{}
	defer func() { <-s.resetSlot }()
	// The request is removed first, so that a restart cannot apply it to the heir's own account.
	request := s.ImportedSettings().PasswordReset
	s.updateImportedSettings(func(sd *bootconfig.Settings) { sd.PasswordReset = bootconfig.PasswordReset{} })
	if err := s.cfg.Survivor.Inherit(ctx, s.OtherHouseNames(), login, cmp.Or(password, string(request.NewPassword))); err != nil {
		s.updateImportedSettings(func(sd *bootconfig.Settings) { sd.PasswordReset = request })
		return err
	}
	s.setStage(StageIdle, Message{})
	return nil
}

// retryPasswordReset tries the reset that the SD card requests, unless [Setup.Inherit] has ended it.
func (s *Setup) retryPasswordReset(ctx context.Context) error {
	s.resetSlot <- struct{}{}
	defer func() { <-s.resetSlot }()
	if request := s.ImportedSettings().PasswordReset; request.Requested {
		return s.ResetKeeperPassword(ctx, string(request.NewPassword))
	}
	return nil
}
