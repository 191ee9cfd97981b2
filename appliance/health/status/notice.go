package status

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Notice is something that a person must know although they do not look at the pages.
type Notice struct {
	// Key is the same as long as it is the same matter, whatever the language and the day.
	Key string
	// Head and Text are the sentences of the page that has the Path.
	Head, Text, Path string
	// Since is zero when it is not known.
	Since time.Time
}

// How long a house may be silent before an app tells of it, and before Home adds a note to its calm line.
const (
	appSilence  = 24 * time.Hour
	homeSilence = 7 * 24 * time.Hour
)

// FaultsPath is the page that tells of all faults.
const FaultsPath = "/circle#faults"

// Grave picks from the faults that a person is told those that must not wait until they ask.
func (r Report) Grave(told []Fault) []Fault { return r.grave(told, homeSilence) }

func (r Report) grave(told []Fault, silent time.Duration) []Fault {
	return slices.DeleteFunc(slices.Clone(told), func(f Fault) bool {
		return f.Weight == Note && f.Code != CodeDiskErrors && (!silence(f.Code) || r.Time.Sub(f.Since) < silent)
	})
}

// Notices are the Grave faults, for an app.
func (r Report) Notices(told []Fault) (list []Notice) {
	alike := map[string]int{}
	for _, f := range r.grave(told, appSilence) {
		key := fmt.Sprint(f.Code, f.Spaces)
		alike[key]++
		text := strings.Join(strings.Fields(f.Lost+" "+f.Heals+" "+f.Do), " ")
		list = append(list, Notice{fmt.Sprint(key, alike[key]), f.What, text, FaultsPath, f.Since})
	}
	return list
}
