package status

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Notification is something that a user must learn even without visiting the web pages.
type Notification struct {
	// Key identifies the underlying problem. It does not change with the language or the date.
	Key string
	// Title and Text are the sentences from the web page at Path.
	Title, Text, Path string
	// Since is when the problem began, or zero if that is unknown.
	Since time.Time
	// Reminder changes whenever the user must be notified of the same problem again.
	Reminder int64
}

// How long a house may be offline before an app notifies the user, and before the home page adds a
// note to its status summary.
const (
	appOutageNotificationDelay = 24 * time.Hour
	homePageOutageNoteDelay    = 7 * 24 * time.Hour
)

// FaultsPath is the path of the web page that lists all faults.
const FaultsPath = "/circle#faults"

// UrgentFaults returns those of the faults in visible that are urgent enough to show without the
// user asking for them. visible holds the faults that the user is allowed to see.
func (r Report) UrgentFaults(visible []Fault) []Fault {
	return r.filterUrgent(visible, homePageOutageNoteDelay)
}

// filterUrgent returns the faults in visible without the merely informational ones. As exceptions,
// it keeps informational disk errors, and outages that have lasted at least outageDelay.
func (r Report) filterUrgent(visible []Fault, outageDelay time.Duration) []Fault {
	return slices.DeleteFunc(slices.Clone(visible), func(f Fault) bool {
		return f.Severity == SeverityInfo && f.Code != CodeDiskErrors && (!isOutageCode(f.Code) || r.Time.Sub(f.Since) < outageDelay)
	})
}

// Notifications converts the urgent faults in visible, the faults that a user is allowed to see, to
// notifications for that user's apps. See [Report.UrgentFaults].
func (r Report) Notifications(visible []Fault) (list []Notification) {
	occurrences := map[string]int{}
	for _, f := range r.filterUrgent(visible, appOutageNotificationDelay) {
		key := fmt.Sprint(f.Code, f.AffectedSpaces)
		occurrences[key]++
		text := strings.Join(strings.Fields(f.DataLossText+" "+f.SelfHealingText+" "+f.SuggestedAction), " ")
		list = append(list, Notification{Key: fmt.Sprint(key, occurrences[key]), Title: f.Description, Text: text, Path: FaultsPath, Since: f.Since})
	}
	return list
}

// Alert is a fault that may justify sending a message to users.
type Alert struct {
	Fault
	// Key identifies the underlying problem. It does not change with the language or the date.
	// Alerts with the same GroupKey are sent together and are resolved together.
	Key, GroupKey string
	Policy        AlertPolicy
	// LocalOnly is set if only this box can detect the fault. ForAllUsers is set if the alert goes
	// to all users and not only to keepers.
	LocalOnly, ForAllUsers bool
	// ForAffectedUsersOnly is set if the alert is no concern of the keepers.
	ForAffectedUsersOnly bool
	// NeedsNoAction is set if the circle has repaired the damage. Such an alert is not repeated.
	NeedsNoAction bool
}

// AlertPolicy determines when an alert causes a message.
type AlertPolicy int

// The alert policies.
const (
	PolicyShortDelay AlertPolicy = iota // send once the fault has lasted a while
	PolicyLongDelay                     // for an offline house: send only after a much longer delay
	PolicyFollowUp                      // like PolicyShortDelay, but not sent if an alert with the same GroupKey was already sent
	PolicyNeverSend                     // never sent, but while it lasts, related alerts do not count as resolved
	PolicyImmediate                     // send at the next poll
)

// AlertGroupHouseOutage is the [Alert.GroupKey] of all alerts that result from a house going
// offline. Users are not told that these alerts are resolved until all replicas are complete again.
const AlertGroupHouseOutage = "houses"

// AppliesTo reports whether the alert is meant for the user with the given login name.
func (a Alert) AppliesTo(login string, keeper bool) bool {
	return keeper && !a.ForAffectedUsersOnly || a.ForAllUsers || a.affectsUser(login)
}
