package disklock

import (
	"errors"
	"os"
	"path/filepath"

	"redhen/appliance/i18n"
	"redhen/board/disk"
)

// WrongSecretError adds the [KeeperNames] to an [ErrWrongSecret], for clients without a form.
type WrongSecretError struct {
	Err     error
	Keepers []string
}

func (e *WrongSecretError) Error() string { return e.Err.Error() }
func (e *WrongSecretError) Unwrap() error { return e.Err }

// ExplainError returns the stable code and the user-facing message of an error of this package. It
// returns empty strings for any other error.
func ExplainError(tr *i18n.Translator, err error) (code, message string) {
	if wrong, ok := errors.AsType[*WrongSecretError](err); ok {
		code, message = ExplainError(tr, wrong.Err)
		return code, message + " " + PasswordHint(tr, wrong.Keepers)
	}
	switch {
	case errors.Is(err, errMistypedCode):
		return "wrong-secret", tr.Translate("lock.code.mistyped")
	case errors.Is(err, errOtherCode):
		return "wrong-secret", tr.Translate("lock.code.other")
	}
	for known, code := range map[error]string{
		ErrWrongSecret: "wrong-secret", ErrFormatLevel: "needs-update", ErrNoCode: "no-recovery-code",
		ErrNoRequest: "no-unlock-request", ErrNoKey: "no-disk-key", ErrInvalidMode: "invalid-mode",
	} {
		if errors.Is(err, known) {
			return code, tr.Translate("lock.error." + code)
		}
	}
	return "", ""
}

// Warnings returns the paragraphs that a keeper must see before turning encryption on.
func Warnings(tr *i18n.Translator) (paragraphs []string) {
	for _, key := range []string{"lock.terms.how", "lock.terms.person", "lock.terms.loss", "lock.terms.limits", "lock.terms.readable", "lock.terms.installed", "lock.terms.password"} {
		paragraphs = append(paragraphs, tr.Translate(key))
	}
	return paragraphs
}

// PasswordHint says whose passwords open a box, given the result of [KeeperNames].
func PasswordHint(tr *i18n.Translator, keepers []string) string {
	if len(keepers) == 0 {
		return tr.Translate("lock.secret.hint")
	}
	return tr.Translate("lock.secret.keepers", "n", len(keepers), "names", tr.JoinList(keepers))
}

// KeeperNames returns the [KeeperNames] of this box.
func (m *Manager) KeeperNames() []string { return KeeperNames(m.cfg.StateDir) }

// Describe says that encryption protects the box, or why it does not.
func (b BoxStatus) Describe(tr *i18n.Translator) string {
	key := "lock.state." + string(b.State)
	if b.Detail == DetailUnwiped {
		key = "lock.state.unwiped"
	} else if !tr.HasMessage(key) {
		key = "lock.state.unknown" // a newer release has reported the state
	}
	text := tr.Translate(key)
	if cause := b.WaitsFor(); cause != "" {
		text += " " + tr.Translate("lock.waits."+cause)
	}
	if b.IsOffline {
		return tr.Translate("lock.offline", "state", text)
	}
	return text
}

// Advice returns what a keeper needs to know to fix the state of b, and any command to run on its
// computer. The text is empty if there is nothing to add to [BoxStatus.Describe].
func (m *Manager) Advice(tr *i18n.Translator, b BoxStatus) (text, command string) {
	switch {
	case b.Detail == DetailUnwiped:
		return tr.Translate("lock.fix.wipe"), "sudo redhen lock wipe"
	case b.Detail == DetailNoRouter:
		return tr.Translate("lock.fix.router"), ""
	case b.WaitsFor() != "":
		return "", ""
	case b.State != StateUnsupported:
		return b.Detail, ""
	case b.Detail == DetailSpansDisks:
		return tr.Translate("lock.fix.links"), ""
	case b.Detail != DetailFeatureOff:
		return tr.Translate("lock.fix.system"), ""
	case b.Box != m.cfg.Host.Self(): // only the box itself knows the name of its device
		return tr.Translate("lock.fix.there"), ""
	}
	device := "DEVICE"
	if dir, err := filepath.Abs(m.cfg.StateDir); err == nil {
		dir, err = filepath.EvalSymlinks(dir)
		if v, _ := disk.VolumeOf(os.DirFS("/"), dir); err == nil && v.DeviceName != "" {
			device = "/dev/" + v.DeviceName
		}
	}
	return tr.Translate("lock.fix.feature"), "sudo tune2fs -O encrypt " + device
}

// Percent returns the progress of the migration if b is this box, and otherwise zero.
func (m *Manager) Percent(b BoxStatus) (percent int) {
	if b.Box == m.cfg.Host.Self() && (b.State == StateMigrating || b.State == StateWiping) {
		percent, _ = m.cfg.DataDir.Progress() // an error appears as StateFailed
	}
	return percent
}

// Describe says which box asks for its key, and why a keeper must approve.
func (r Request) Describe(tr *i18n.Translator) string {
	return i18n.Capitalize(tr.Translate("lock.request."+string(r.Cause), "place", tr.FormatBoxAndHouse(r.BoxName, r.HouseName)))
}
