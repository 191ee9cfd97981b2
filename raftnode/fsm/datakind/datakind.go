// Package datakind is the registry of the kinds of data and credentials that a circle stores. Each
// entry states what an export, a theft, a split, a circle merge, the removal of a user and a quota
// do to that kind.
//
// A test of this package fails for stored data that belongs to no kind. The tests TestKinds_… of
// package appliancetest run every kind through every event.
//
// The circle state machine reads the registry. Changing the effect of a theft, a split or a removal
// on an existing kind therefore needs a new format level.
package datakind

import (
	"path"
	"slices"
	"strings"
)

// Effect is what an event does to a kind of data. Its value is the text in the manual.
type Effect string

// Kept means that a theft, split, merge or removal leaves the data as it is. After a split, both
// circles have it.
const Kept Effect = "kept"

// The effects of an export and of a quota.
const (
	Exported    Effect = "included"
	NotExported Effect = "left out"
	Counted     Effect = "counts"
	NotCounted  Effect = "free"
)

// The effects of a theft. The first three depend on whether the stolen box created the credential.
const (
	Revoked           Effect = "revoked"               // at once; other credentials keep working
	RevokedOrHomeOnly Effect = "revoked, or home only" // others work only on a home network
	Reviewed          Effect = "reviewed"              // works until a keeper revokes it
	Replaced          Effect = "replaced"              // by the circle; also an effect of a split or a merge
	ReplaceByHand     Effect = "replace it"            // works until a keeper replaces it
)

// The effects of a split.
const (
	OldCircleOnly Effect = "old circle" // the boxes that leave do not keep it
	IssuerOnly    Effect = "where made" // valid on the side of the box that issued it
	Stopped       Effect = "stopped"    // kept on both sides, but stopped on the side that leaves
	HomeOnly      Effect = "home only"  // works on both sides, but only on a home network
)

// The effects of removing a user. Ended is also an effect of a merge on the joining circle's data.
const (
	Ended           Effect = "ended"
	ReadOnly        Effect = "read-only"    // until the user's files are deleted
	PassesToMember  Effect = "to a member"  // preferably a manager; without one, a keeper decides
	PassesToManager Effect = "to a manager" // without one, a keeper decides
)

// Kind is one kind of data or credential. Callers must not change it.
type Kind struct {
	Name string // as the manual lists it
	// Merge is the effect on the data of the circle that joins another. Removal is the effect on what
	// the removed user owns or has created.
	Export, Theft, Split, Merge, Removal, Quota Effect
	// sealedNames has a path.Match pattern for each subtree of sealed values that holds this kind.
	sealedNames []string
}

var registry []*Kind

func add(name string, export, theft, split, merge, removal, quota Effect, sealedNames ...string) *Kind {
	registry = append(registry, &Kind{name, export, theft, split, merge, removal, quota, sealedNames})
	return registry[len(registry)-1]
}

// The kinds of content. The effects are in the order export, theft, split, merge, removal, quota.
var (
	Files         = add("Files and photos", Exported, Kept, Kept, Kept, Kept, Counted)
	PhotoDetails  = add("Photo details", Exported, Kept, Kept, Kept, Kept, NotCounted)
	Versions      = add("Older versions", NotExported, Kept, Kept, Kept, Kept, Counted)
	Trash         = add("Recently deleted", NotExported, Kept, Kept, Kept, Kept, Counted)
	Calendars     = add("Calendars", Exported, Kept, Kept, Kept, Kept, Counted)
	Contacts      = add("Contacts", Exported, Kept, Kept, Kept, Kept, Counted)
	Albums        = add("Albums, shared folders", Exported, Kept, Kept, Kept, PassesToMember, Counted)
	FolderShares  = add("Folders shared in place", Exported, Reviewed, Kept, Kept, ReadOnly, Counted)
	LibraryShares = add("Shared photo libraries", NotExported, Reviewed, Kept, Kept, Ended, NotCounted)
	Sites         = add("Websites", Exported, Kept, Kept, Kept, PassesToManager, Counted)
	Buckets       = add("Buckets", Exported, Kept, Kept, Kept, PassesToManager, Counted)
	BucketHistory = add("Bucket history", NotExported, Kept, Kept, Kept, PassesToManager, Counted)
	Services      = add("Services", Exported, Kept, Kept, Kept, PassesToManager, Counted)
	Programs      = add("Programs and their data", Exported, Reviewed, Stopped, Kept, PassesToManager, Counted)
)

// The credentials and settings of a user.
var (
	Accounts         = add("Accounts", NotExported, Reviewed, Kept, Kept, Ended, NotCounted)
	Passwords        = add("Passwords", NotExported, Reviewed, Kept, Kept, Ended, NotCounted)
	Passkeys         = add("Passkeys", NotExported, Reviewed, Kept, Ended, Ended, NotCounted)
	Sessions         = add("Login sessions", NotExported, Revoked, IssuerOnly, Kept, Ended, NotCounted, "logout")
	LoginLinks       = add("Login and reset links", NotExported, Revoked, IssuerOnly, Kept, Ended, NotCounted)
	AppPasswords     = add("App passwords", NotExported, Revoked, Kept, Kept, Ended, NotCounted)
	AccessKeys       = add("S3 access keys", NotExported, RevokedOrHomeOnly, HomeOnly, Kept, Ended, NotCounted)
	RunnerTokens     = add("Runner tokens", NotExported, Revoked, Kept, Kept, Ended, NotCounted)
	MetricsPasswords = add("Metrics passwords", NotExported, Revoked, Kept, Kept, Ended, NotCounted, "value/account/*/figures")
	ServiceEmails    = add("Email for services", NotExported, Revoked, Kept, Kept, Ended, NotCounted, "value/account/*/service-email")
	Invitations      = add("Invitations", NotExported, Revoked, OldCircleOnly, Ended, Ended, NotCounted)
	FileLinks        = add("Links to own files", NotExported, Reviewed, OldCircleOnly, Kept, Ended, NotCounted, "value/links")
	DeviceSettings   = add("Settings of devices", NotExported, Kept, Kept, Kept, Ended, NotCounted, "value/account/*/device-settings")
	AlertSettings    = add("Email addresses", NotExported, Kept, Kept, Kept, Ended, NotCounted, "value/account/*")
)

// The credentials and settings of a shared space or of the circle.
var (
	AlbumLinks     = add("Album and website links", NotExported, Reviewed, OldCircleOnly, Kept, Kept, NotCounted)
	PublicBuckets  = add("Public access to buckets", NotExported, Reviewed, Kept, Kept, Kept, NotCounted)
	Domains        = add("Domains of websites", NotExported, Kept, OldCircleOnly, Kept, Kept, NotCounted)
	ClientSecrets  = add("Client secrets", NotExported, Revoked, Kept, Kept, Kept, NotCounted)
	ProgramSecrets = add("Secrets of programs", NotExported, ReplaceByHand, Kept, Kept, Kept, NotCounted, "value/service")
	SigningKey     = add("Key for service logins", NotExported, Replaced, Replaced, Replaced, Kept, NotCounted, "value/oidc")
	CircleSecret   = add("The circle's secret", NotExported, Replaced, Replaced, Replaced, Kept, NotCounted, "ring")
	Certificates   = add("Certificates", NotExported, Replaced, OldCircleOnly, Ended, Kept, NotCounted, "value/certs", "value/own", "value/certwatch")
	PublicName     = add("Web address, DNS token", NotExported, ReplaceByHand, OldCircleOnly, Ended, Kept, NotCounted, "value/domain")
	MailServer     = add("Mailbox for alerts", NotExported, ReplaceByHand, OldCircleOnly, Ended, Kept, NotCounted, "value/mail")
	RecoveryCode   = add("Disk recovery code", NotExported, ReplaceByHand, Kept, Ended, Kept, NotCounted, "lock")
	Backups        = add("Backup code and targets", NotExported, Replaced, OldCircleOnly, Ended, Kept, NotCounted, "value/backup")
	ActivityLog    = add("Activity log", NotExported, Kept, Kept, Ended, Kept, NotCounted)
)

// Unknown stands for a sealed value that no kind claims, such as one from a newer release. Such a
// value never leaves its circle.
var Unknown = &Kind{"Unknown", NotExported, Kept, OldCircleOnly, Ended, Kept, NotCounted, nil}

// All returns the registered kinds in the order of the manual.
func All() []*Kind { return slices.Clone(registry) }

// OfSealedValue returns the kind of the sealed value with the given name, or [Unknown]. The most
// specific pattern wins.
func OfSealedValue(name string) *Kind {
	for ; strings.Trim(name, "./") != ""; name = path.Dir(name) {
		for _, k := range registry {
			if slices.ContainsFunc(k.sealedNames, func(pattern string) bool { ok, _ := path.Match(pattern, name); return ok }) {
				return k
			}
		}
	}
	return Unknown
}

// IsRevokedAfterTheft reports whether a credential of this kind ends as soon as the box that created
// it is reported as stolen.
func (k *Kind) IsRevokedAfterTheft() bool { return k.Theft == Revoked || k.Theft == RevokedOrHomeOnly }
