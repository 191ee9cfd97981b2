package audit

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"redhen/appliance/i18n"
)

// Kind says what was done in a user's name. Its values are stored and never change.
type Kind string

// The kinds of notice. The comments name the subject, if the kind has one.
const (
	FilesRead      Kind = "files"           // the user's own files, or all of the user's data
	SpaceRead      Kind = "export"          // the title of an album, a shared folder, a site or a bucket
	PhotoImport    Kind = "import"          // an import lists the photos that the user already has
	AppPassword    Kind = "app-password"    // the credential's label
	AccessKey      Kind = "access-key"      // the credential's label
	RunnerToken    Kind = "runner-token"    // the service
	ClientSecret   Kind = "client-secret"   // the service
	ProgramChanged Kind = "program"         // the hosted service
	ProgramCommand Kind = "program-command" // the hosted service
	AccessChanged  Kind = "access"          // the bucket, site or service
	OnlyAtHome     Kind = "only-at-home"    // "Password only at home" was turned on or off
	PasswordReset  Kind = "reset"           // the keeper who issued the reset link, if any
	// LostDevice has the keeper who disconnected the device as its subject. With this value, a box of
	// format level 5, which does not know the kind, shows the notice under its message "Access revoked."
	LostDevice Kind = "revoked"
)

// isRead reports whether one task of this kind takes many requests.
func (k Kind) isRead() bool { return k == FilesRead || k == SpaceRead || k == PhotoImport }

const (
	// Retention is how long a dismissed notice stays listed. Whoever has reset a password can log in
	// and dismiss notices, but cannot erase them.
	Retention = 90 * 24 * time.Hour
	// MaxNames limits the subjects and the places of a notice. The newest are kept.
	MaxNames = 10
)

// Notice sums up all events of one kind for one user.
type Notice struct {
	Kind        Kind      `json:"kind"`
	First       time.Time `json:"first"`
	Last        time.Time `json:"last"`
	Places      []Place   `json:"places,omitempty"`
	Subjects    []string  `json:"subjects,omitempty"`
	IsDismissed bool      `json:"dismissed,omitempty"`
	// CredentialIDs lists the credentials that were created. For a PasswordReset, it instead lists
	// those that existed at the first reset, so that no clock decides which are new.
	CredentialIDs []string `json:"credentials,omitempty"`
	PasswordID    string   `json:"password,omitempty"` // of the password that the latest PasswordReset has set
}

// Place names a box, its house, and its keeper at the time.
type Place struct {
	Box    string `json:"box"`
	House  string `json:"house"`
	Keeper string `json:"keeper,omitempty"`
}

// Fingerprint returns a value that changes with each further event of the notice.
func (n Notice) Fingerprint() string {
	return fmt.Sprintf("%s %d %d %s", n.Kind, n.First.UnixMilli(), n.Last.UnixMilli(), n.PasswordID)
}

// Heading says what happened.
func (n Notice) Heading(tr *i18n.Translator) string {
	if n.Kind == LostDevice {
		return tr.Translate("audit.lost-device")
	}
	return tr.Translate("audit." + string(n.Kind))
}

// Details says when and where it happened, and what it concerned.
func (n Notice) Details(tr *i18n.Translator, now time.Time) string {
	var places []string
	for _, p := range n.Places {
		place := tr.FormatBoxAndHouse(p.Box, p.House)
		if p.Keeper != "" {
			place = tr.Translate("audit.place", "place", place, "keeper", p.Keeper)
		}
		places = append(places, place)
	}
	key, first, last := "audit.when", FormatTime(tr, n.First, now), FormatTime(tr, n.Last, now)
	if first != last {
		key += ".repeated"
	}
	text := tr.Translate(key, "first", first, "last", last, "places", tr.JoinList(places))
	switch {
	case len(n.Subjects) == 0:
		return text
	case n.Kind == PasswordReset:
		return text + " " + tr.Translate("audit.helper", "names", tr.JoinList(n.Subjects))
	case n.Kind == LostDevice:
		return text + " " + tr.Translate("audit.lost-device.by", "names", tr.JoinList(n.Subjects))
	}
	return text + " " + tr.Translate("audit.subjects", "n", len(n.Subjects), "names", tr.FormatFileNames(n.Subjects, 0))
}

// FormatTime returns the date and the time of day of t, in the time zone of now.
func FormatTime(tr *i18n.Translator, t, now time.Time) string {
	t = t.In(now.Location())
	return tr.FormatLongDate(t) + t.Format(", 15:04")
}

// merge adds a later notice of the same kind. Adding the same notice again changes nothing. The IDs
// of credentials that no longer exist are dropped, which limits the size of the result.
func (n Notice) merge(later Notice, existing []Credential) Notice {
	if n.Kind == "" {
		return later
	}
	merged := n
	merged.Last, merged.PasswordID = later.Last, later.PasswordID
	merged.Places, merged.Subjects = appendNew(n.Places, later.Places), appendNew(n.Subjects, later.Subjects)
	if n.Kind != PasswordReset {
		merged.CredentialIDs = nil
		for _, c := range existing {
			if slices.Contains(n.CredentialIDs, c.ID) || slices.Contains(later.CredentialIDs, c.ID) {
				merged.CredentialIDs = append(merged.CredentialIDs, c.ID)
			}
		}
	}
	merged.IsDismissed = n.IsDismissed && reflect.DeepEqual(merged, n)
	return merged
}

// appendNew returns the last MaxNames elements of list and more, without duplicates.
func appendNew[T comparable](list, more []T) []T {
	list = slices.Concat(slices.DeleteFunc(slices.Clone(list), func(v T) bool { return slices.Contains(more, v) }), more)
	return list[max(0, len(list)-MaxNames):]
}
