package status

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Notification is something that a person must know although they do not look at the pages.
type Notification struct {
	// Key is the same as long as it is the same matter, whatever the language and the day.
	Key string
	// Title and Text are the sentences of the page that has the Path.
	Title, Text, Path string
	// Since is zero when it is not known.
	Since time.Time
}

// How long a house may be silent before an app tells of it, and before Home adds a note to its calm line.
const (
	appOutageDelay      = 24 * time.Hour
	homePageOutageDelay = 7 * 24 * time.Hour
)

// FaultsPath is the page that tells of all faults.
const FaultsPath = "/circle#faults"

// UrgentFaults picks from the faults that a person is told those that must not wait until they ask.
func (r Report) UrgentFaults(visible []Fault) []Fault {
	return r.filterUrgent(visible, homePageOutageDelay)
}

func (r Report) filterUrgent(visible []Fault, outageDelay time.Duration) []Fault {
	return slices.DeleteFunc(slices.Clone(visible), func(f Fault) bool {
		return f.Severity == SeverityInfo && f.Code != CodeDiskErrors && (!isOutageCode(f.Code) || r.Time.Sub(f.Since) < outageDelay)
	})
}

// Notifications are the Grave faults, for an app.
func (r Report) Notifications(visible []Fault) (list []Notification) {
	occurrences := map[string]int{}
	for _, f := range r.filterUrgent(visible, appOutageDelay) {
		key := fmt.Sprint(f.Code, f.Spaces)
		occurrences[key]++
		text := strings.Join(strings.Fields(f.DataLoss+" "+f.SelfHealing+" "+f.Action), " ")
		list = append(list, Notification{fmt.Sprint(key, occurrences[key]), f.Description, text, FaultsPath, f.Since})
	}
	return list
}
