package circlestate

import (
	"strconv"
	"strings"

	"redhen/provision/ident"
)

// Numbered is a row of the diary: files got a number when their space switched to level 2, at which their
// names count as those of others. It is for their owner's eyes alone.
type Numbered struct {
	Whose ident.AccountID
	Paths []string // as they are now; of a long one its end
	More  int      // for whose paths the row had no place
}

const (
	whatNumbered = "names-numbered"
	// MaxNumbered is how many paths such a row has at most.
	MaxNumbered = 14
)

// Entry returns the row as it is stored.
func (n Numbered) Entry() *Entry {
	about := map[string]string{"account": string(n.Whose), "more": strconv.Itoa(n.More + max(len(n.Paths)-MaxNumbered, 0))}
	for i, path := range n.Paths[:min(len(n.Paths), MaxNumbered)] {
		about[strconv.Itoa(i)] = strings.ToValidUTF8(path[max(len(path)-maxText, 0):], "")
	}
	return &Entry{What: whatNumbered, About: about}
}

// Numbered reads such a row; false for any other.
func (e Entry) Numbered() (n Numbered, ok bool) {
	if e.What != whatNumbered {
		return n, false
	}
	n.Whose = ident.AccountID(e.About["account"])
	n.More, _ = strconv.Atoi(e.About["more"]) // a text that is no number counts as none
	for i := range MaxNumbered {
		if path := e.About[strconv.Itoa(i)]; path != "" {
			n.Paths = append(n.Paths, path)
		}
	}
	return n, true
}
