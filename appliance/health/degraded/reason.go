// Package degraded describes why a box cannot operate normally. The web page, the box's screen, the
// command line and API clients all use these same descriptions.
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

// Code identifies the condition that keeps a box from operating. The values appear in --json output
// and must never change.
type Code string

// These are the conditions that can keep a box from operating.
const (
	CodeNoCircleState             Code = "no-records"         // this box has lost the replicated circle state, but knows peers that have it
	CodeNoCircleStateSoleBox      Code = "no-records-alone"   // this box has lost the circle state, and its circle has no other box
	CodeNoCircleStatePeersUnknown Code = "no-records-unknown" // the circle state is missing, and the box does not know its peers
	CodeNoBoxKey                  Code = "no-key"             // this box's private key is missing; its files are readable and it has peers
	CodeNoBoxKeySoleBox           Code = "no-key-alone"       // this box's private key is missing, and no other box has the files
	CodeNoBoxKeyOrCircleState     Code = "no-key-no-records"
	CodeDiskReadOnly              Code = "read-only"
	CodeDiskFull                  Code = "disk-full"
	CodeDiskDisconnected          Code = "disk-disconnected" // the disk with the state directory has left its bus or stopped answering
	CodeDiskIOError               Code = "disk-io-error"     // the disk is connected, but fails to read or write
	CodePermissionDenied          Code = "not-allowed"
	CodeStateDirUnusable          Code = "no-folder"  // the state directory's lock or socket failed, and no more specific code applies
	CodeStartFailed               Code = "no-start"   // startup failed, and no more specific code applies
	CodeStoppedUnexpectedly       Code = "stopped"    // the box stopped after startup, and no more specific code applies
	CodeSoftwareTooOld            Code = "too-old"    // the software is too old and receives no updates
	CodeLocked                    Code = "locked"     // the box's data is encrypted, and the box waits for the key
	CodeEncrypting                Code = "encrypting" // the box is copying its databases into the encrypted directory
)

// AllCodes returns all defined codes.
func AllCodes() []Code {
	return []Code{CodeNoCircleState, CodeNoCircleStateSoleBox, CodeNoCircleStatePeersUnknown, CodeNoBoxKey, CodeNoBoxKeySoleBox, CodeNoBoxKeyOrCircleState, CodeDiskReadOnly, CodeDiskFull, CodeDiskDisconnected, CodeDiskIOError, CodePermissionDenied, CodeStateDirUnusable, CodeStartFailed, CodeStoppedUnexpectedly, CodeSoftwareTooOld, CodeLocked, CodeEncrypting}
}

// Reason says why a box is degraded. The zero value means that the box is operating normally.
type Reason struct {
	Code   Code   `json:"code"`
	Detail string `json:"detail,omitempty"` // diagnostics for a technically skilled person; may contain jargon

	// FilesReadable is set with [CodeDiskIOError] if only the box key is unreadable.
	FilesReadable bool `json:"-"`

	// NeedsApproval is set on a locked box that gets its key only if a keeper approves.
	NeedsApproval bool `json:"needsApproval,omitempty"`
	// Percent is the progress of a box that is encrypting its databases.
	Percent int `json:"percent,omitempty"`
}

// FromError returns the Reason for err. It uses the code fallback unless err reports an I/O error,
// a read-only disk, a full disk or a denied permission.
func FromError(err error, fallback Code) Reason {
	r := Reason{Code: fallback, Detail: err.Error()}
	switch {
	case errors.Is(err, syscall.EIO):
		r.Code = CodeDiskIOError
	case errors.Is(err, syscall.EROFS):
		r.Code = CodeDiskReadOnly
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		r.Code = CodeDiskFull
	case errors.Is(err, fs.ErrPermission):
		r.Code = CodePermissionDenied
	}
	return r
}

// IsZero reports whether the box is operating normally.
func (r Reason) IsZero() bool { return r.Code == "" }

// CanReadFiles reports whether users can still download their files from the box.
func (r Reason) CanReadFiles() bool {
	return r.FilesReadable || r.Code == CodeNoBoxKey || r.Code == CodeNoBoxKeySoleBox
}

// IsDiskFailure reports whether the disk is disconnected or returns I/O errors.
func (r Reason) IsDiskFailure() bool {
	return r.Code == CodeDiskDisconnected || r.Code == CodeDiskIOError
}

// IsFixedByReset reports whether a reset would make the box work again. A reset moves all of the
// box's data out of the way, so that the box starts afresh.
func (r Reason) IsFixedByReset() bool {
	return !r.IsZero() && !r.IsDiskFailure() && !slices.Contains([]Code{CodeDiskReadOnly, CodeDiskFull, CodePermissionDenied, CodeStateDirUnusable, CodeSoftwareTooOld, CodeEncrypting}, r.Code)
}

// Heading returns the reason as a short heading.
func (r Reason) Heading(w *i18n.Translator) string { return r.translatePart(w, "head") }

// Fault returns the reason as a [status.Fault], which tells a keeper what happened, whether
// anything is lost, what recovers automatically, and what to do.
func (r Reason) Fault(w *i18n.Translator) status.Fault {
	f := status.Fault{
		Code: status.FaultCode(r.Code), Severity: status.SeverityCritical,
		Description: r.translatePart(w, "what"), DataLossText: r.translatePart(w, "lost"), SelfHealingText: r.translatePart(w, "heals"), SuggestedAction: r.translatePart(w, "do"),
	}
	if r.Detail != "" {
		f.TechnicalDetails = []string{r.Detail}
	}
	return f
}

// FullText returns the heading and all the explanations in one line, without Detail.
func (r Reason) FullText(w *i18n.Translator) string {
	f := r.Fault(w)
	return strings.Join([]string{r.Heading(w) + ".", f.Description, f.DataLossText, f.SelfHealingText, f.SuggestedAction}, " ")
}

// translatePart returns one translated part of the explanation of r, such as "head" (the heading)
// or "do" (the advice). It uses the message that is specific to r.Code, or the generic message if
// there is none.
func (r Reason) translatePart(w *i18n.Translator, part string) string {
	if key := "degraded.locked." + part + ".approval"; r.NeedsApproval && w.HasMessage(key) {
		return w.Translate(key)
	}
	if specificKey := "degraded." + string(r.Code) + "." + part; w.HasMessage(specificKey) {
		return w.Translate(specificKey)
	}
	return w.Translate("degraded." + part)
}
