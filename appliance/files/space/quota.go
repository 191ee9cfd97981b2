package space

import (
	"errors"
	"fmt"
	"net/http"

	"redhen/appliance/i18n"
)

// ErrFullExceptKeeperReserve: the disk has room, but that is the part which is its keeper's alone.
var ErrFullExceptKeeperReserve = fmt.Errorf("%w for others than the keeper", ErrFull)

// ErrKeeperDiskLimit: the disk has room, but its keeper gives no more of it.
var ErrKeeperDiskLimit = fmt.Errorf("%w as far as the keeper gives it", ErrFull)

// ErrQuotaExceeded: whoever owns the space has used up the room that the circle gives them.
var ErrQuotaExceeded = fmt.Errorf("%w for the owner", ErrFull)

// OwnerQuotaError is ErrQuotaExceeded for the owner themselves, who may know the figures, in bytes, and whom to ask.
type OwnerQuotaError struct {
	UsedBytes, QuotaBytes int64
	Keepers               []string
}

// Error tells the figures.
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
	t.Advice = w.Translate("trouble.own-room.do", "keepers", w.JoinList(e.Keepers))
	return t, true
}
