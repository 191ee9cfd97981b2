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
	Records        Code = "no-records"         // those of its circle; it knows friends who have them
	RecordsAlone   Code = "no-records-alone"   // it was alone in its circle
	RecordsUnknown Code = "no-records-unknown" // it does not know who else was in it
	Key            Code = "no-key"             // its files can be read, and it has friends
	KeyAlone       Code = "no-key-alone"       // its files can be read, and nobody else has them
	KeyAndRecords  Code = "no-key-no-records"
	ReadOnly       Code = "read-only"
	Full           Code = "disk-full"
	NotAllowed     Code = "not-allowed"
	NoFolder       Code = "no-folder" // the state directory takes no lock or no socket, for any other reason
	NoStart        Code = "no-start"  // for any other reason
	Stopped        Code = "stopped"   // it ran, and ended for any other reason
	TooOld         Code = "too-old"   // and takes no updates
)

// Codes returns all codes.
func Codes() []Code {
	return []Code{Records, RecordsAlone, RecordsUnknown, Key, KeyAlone, KeyAndRecords, ReadOnly, Full, NotAllowed, NoFolder, NoStart, Stopped, TooOld}
}

// Reason is why a box is stuck; zero: it is not.
type Reason struct {
	Code   Code   `json:"code"`
	Detail string `json:"detail,omitempty"` // for a helper; it may use any word
}

// By returns the reason that an error gives; other is the code where it tells nothing about the disk.
func By(err error, other Code) Reason {
	r := Reason{other, err.Error()}
	switch {
	case errors.Is(err, syscall.EROFS):
		r.Code = ReadOnly
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		r.Code = Full
	case errors.Is(err, fs.ErrPermission):
		r.Code = NotAllowed
	}
	return r
}

// IsZero reports whether the box is not stuck.
func (r Reason) IsZero() bool { return r.Code == "" }

// Readable reports whether people can still fetch their files from the box.
func (r Reason) Readable() bool { return r.Code == Key || r.Code == KeyAlone }

// AnewHelps reports whether the box would work if it set everything aside.
func (r Reason) AnewHelps() bool {
	return !r.IsZero() && !slices.Contains([]Code{ReadOnly, Full, NotAllowed, NoFolder, TooOld}, r.Code)
}

// Head is the reason in a few words.
func (r Reason) Head(w *i18n.Words) string { return r.say(w, "head") }

// Fault answers a keeper's questions.
func (r Reason) Fault(w *i18n.Words) status.Fault {
	f := status.Fault{
		Code: status.Code(r.Code), Weight: status.Danger,
		What: r.say(w, "what"), Lost: r.say(w, "lost"), Heals: r.say(w, "heals"), Do: r.say(w, "do"),
	}
	if r.Detail != "" {
		f.Details = []string{r.Detail}
	}
	return f
}

// Sentence is all of it in one line, without the detail.
func (r Reason) Sentence(w *i18n.Words) string {
	f := r.Fault(w)
	return strings.Join([]string{r.Head(w) + ".", f.What, f.Lost, f.Heals, f.Do}, " ")
}

// say returns the code's own text for a part, else the one for all.
func (r Reason) say(w *i18n.Words, part string) string {
	if own := "stuck." + string(r.Code) + "." + part; w.Has(own) {
		return w.Say(own)
	}
	return w.Say("stuck." + part)
}
