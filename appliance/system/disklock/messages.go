package disklock

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"

	"redhen/appliance/i18n"
	"redhen/board/disk"
)

func newWrongSecret(cause error, key string, args ...any) error {
	return &i18n.Error{Key: key, Args: args, StableCode: "wrong-secret", Status: http.StatusConflict, Field: "password", Cause: cause}
}

// WithPasswordHint adds the [PasswordHint] to an [ErrWrongSecret], for clients without a form.
func WithPasswordHint(err error, keepers []string) error {
	problem, _ := errors.AsType[*i18n.Error](err)
	return newWrongSecret(err, "lock.error.with-hint", "problem", problem.Translate, "hint", func(tr *i18n.Translator) string { return PasswordHint(tr, keepers) })
}

// Warnings returns the paragraphs that a keeper must see before turning encryption on.
func Warnings(tr *i18n.Translator) (paragraphs []string) {
	for _, key := range []string{
		"lock.terms.how", "lock.terms.person", "lock.terms.person.router", "lock.terms.loss", "lock.terms.limits",
		"lock.terms.limits.thief", "lock.terms.readable", "lock.terms.installed", "lock.terms.password",
	} {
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
		return tr.Translate("lock.fix.wipe"), "sudo redhen encryption wipe"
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
