// Package degraded says why a box cannot do its work, in the same words on its page, on its
// screen, and to commands and programs.
package degraded

import (
	"errors"
	"io/fs"
	"slices"
	"strings"
	"syscall"

	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
)

// Code is what holds a box up. The texts are shown by --json and never change.
type Code string

// What can hold a box up.
const (
	CodeNoCircleState             Code = "no-records"         // those of its circle; it knows friends who have them
	CodeNoCircleStateSoleBox      Code = "no-records-alone"   // it was alone in its circle
	CodeNoCircleStatePeersUnknown Code = "no-records-unknown" // it does not know who else was in it
	CodeNoBoxKey                  Code = "no-key"             // its files can be read, and it has friends
	CodeNoBoxKeySoleBox           Code = "no-key-alone"       // its files can be read, and nobody else has them
	CodeNoBoxKeyOrCircleState     Code = "no-key-no-records"
	CodeDiskReadOnly              Code = "read-only"
	CodeDiskFull                  Code = "disk-full"
	CodePermissionDenied          Code = "not-allowed"
	CodeStateDirUnusable          Code = "no-folder" // the state directory takes no lock or no socket, for any other reason
	CodeStartFailed               Code = "no-start"  // for any other reason
	CodeStoppedUnexpectedly       Code = "stopped"   // it ran, and ended for any other reason
	CodeSoftwareTooOld            Code = "too-old"   // and takes no updates
)

// AllCodes returns all codes.
func AllCodes() []Code {
	return []Code{CodeNoCircleState, CodeNoCircleStateSoleBox, CodeNoCircleStatePeersUnknown, CodeNoBoxKey, CodeNoBoxKeySoleBox, CodeNoBoxKeyOrCircleState, CodeDiskReadOnly, CodeDiskFull, CodePermissionDenied, CodeStateDirUnusable, CodeStartFailed, CodeStoppedUnexpectedly, CodeSoftwareTooOld}
}

// Reason is why a box is stuck; zero: it is not.
type Reason struct {
	Code   Code   `json:"code"`
	Detail string `json:"detail,omitempty"` // for a helper; it may use any word
}

// FromError returns the reason that an error gives; other is the code where it tells nothing about the disk.
func FromError(err error, fallback Code) Reason {
	r := Reason{fallback, err.Error()}
	switch {
	case errors.Is(err, syscall.EROFS):
		r.Code = CodeDiskReadOnly
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		r.Code = CodeDiskFull
	case errors.Is(err, fs.ErrPermission):
		r.Code = CodePermissionDenied
	}
	return r
}

// IsZero reports whether the box is not stuck.
func (r Reason) IsZero() bool { return r.Code == "" }

// CanReadFiles reports whether people can still fetch their files from the box.
func (r Reason) CanReadFiles() bool { return r.Code == CodeNoBoxKey || r.Code == CodeNoBoxKeySoleBox }

// IsFixedByReset reports whether the box would work if it set everything aside.
func (r Reason) IsFixedByReset() bool {
	return !r.IsZero() && !slices.Contains([]Code{CodeDiskReadOnly, CodeDiskFull, CodePermissionDenied, CodeStateDirUnusable, CodeSoftwareTooOld}, r.Code)
}

// Heading is the reason in a few words.
func (r Reason) Heading(w *i18n.Translator) string { return r.translatePart(w, "head") }

// Fault answers a keeper's questions.
func (r Reason) Fault(w *i18n.Translator) status.Fault {
	f := status.Fault{
		Code: status.FaultCode(r.Code), Severity: status.SeverityCritical,
		Description: r.translatePart(w, "what"), DataLoss: r.translatePart(w, "lost"), SelfHealing: r.translatePart(w, "heals"), Action: r.translatePart(w, "do"),
	}
	if r.Detail != "" {
		f.Details = []string{r.Detail}
	}
	return f
}

// FullText is all of it in one line, without the detail.
func (r Reason) FullText(w *i18n.Translator) string {
	f := r.Fault(w)
	return strings.Join([]string{r.Heading(w) + ".", f.Description, f.DataLoss, f.SelfHealing, f.Action}, " ")
}

// translatePart returns the code's own text for a part, else the one for all.
func (r Reason) translatePart(w *i18n.Translator, part string) string {
	if specificKey := "stuck." + string(r.Code) + "." + part; w.HasMessage(specificKey) {
		return w.Translate(specificKey)
	}
	return w.Translate("stuck." + part)
}
