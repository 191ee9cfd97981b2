package space

import (
	"errors"
	"fmt"
	"net/http"

	"redhen/appliance/i18n"
)

// ErrFullExceptKeeperReserve indicates that the disk has free space, but that the remaining space
// is reserved for the keeper (owner) of the box.
var ErrFullExceptKeeperReserve = fmt.Errorf("%w outside the keeper's reserve", ErrFull)

// ErrKeeperDiskLimit indicates that the disk has free space, but that the keeper (owner) of the box
// does not allow more of it to be used.
var ErrKeeperDiskLimit = fmt.Errorf("%w within the keeper's disk limit", ErrFull)

// ErrQuotaExceeded indicates that the owner of the space has used up the quota that the circle
// grants them.
var ErrQuotaExceeded = fmt.Errorf("%w within the owner's quota", ErrFull)

// OwnerQuotaError is the form of [ErrQuotaExceeded] that a user receives whose own quota is used up.
// It includes details that only this user may see: the usage and the quota in bytes, and the keepers
// whom the user can ask for a larger quota.
type OwnerQuotaError struct {
	UsedBytes, QuotaBytes int64
	KeeperNames           []string
	// IsMemberWrite means that the user tried to add to an album or a shared folder of another user.
	IsMemberWrite bool
}

// Error returns a message that includes the usage and the quota.
func (e *OwnerQuotaError) Error() string {
	return fmt.Sprintf("%v: %d of %d bytes are taken", ErrQuotaExceeded, e.UsedBytes, e.QuotaBytes)
}

// Unwrap returns ErrQuotaExceeded.
func (e *OwnerQuotaError) Unwrap() error { return ErrQuotaExceeded }

func explainOwnerQuota(w *i18n.Translator, err error) (UserError, bool) {
	e, ok := errors.AsType[*OwnerQuotaError](err)
	if !ok {
		return UserError{}, false
	}
	t := newUserError(w, http.StatusInsufficientStorage, "own-room", "takes", w.FormatBytes(e.UsedBytes), "may", w.FormatBytes(e.QuotaBytes))
	t.Advice = w.Translate("problem.own-room.do", "keepers", w.JoinList(e.KeeperNames))
	if e.IsMemberWrite {
		t.Problem = w.Translate("problem.own-room.member", "takes", w.FormatBytes(e.UsedBytes), "may", w.FormatBytes(e.QuotaBytes))
	}
	return t, true
}
