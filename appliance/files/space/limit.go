package space

import (
	"errors"
	"net/http"

	"redhen/raftnode/fsm/catalog"
)

// LimitError returns a form of [ErrLimitExceeded] that names a limit. code selects the messages as in a
// [CodedError], and most is the value of their placeholder {most}.
func LimitError(code string, most int) error {
	return &CodedError{Cause: ErrLimitExceeded, Code: code, MessageArgs: []any{"most", most}}
}

// IsOutOfSpace reports whether err means that a disk or a quota is full. [ErrLimitExceeded] has the same
// HTTP status, but freeing up space does not help with it.
func IsOutOfSpace(err error) bool {
	return !errors.Is(err, ErrLimitExceeded) && ExplainError(err).Status == http.StatusInsufficientStorage
}

// ErrPropsTooLarge is the form of [ErrLimitExceeded] for the properties of a file or folder.
var ErrPropsTooLarge = LimitError("props-limit", catalog.MaxPropsSize>>10)

// limitErrorFor returns the error for an operation that the catalog has rejected because of a limit.
func limitErrorFor(op catalog.Op) error {
	switch op.Kind {
	case catalog.SetLock:
		return LimitError("lock-limit", catalog.MaxLocks)
	case catalog.SetProps:
		return ErrPropsTooLarge
	}
	return LimitError("depth-limit", catalog.MaxPathDepth)
}
