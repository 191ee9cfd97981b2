package corrupt

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"redhen/appliance/health/status"
	"redhen/provision/statedir"
)

// PeerSituation says who is with a box.
type PeerSituation string

// The companies, as the table calls them.
const (
	NoPeers      PeerSituation = "alone"
	PeersOffline PeerSituation = "friends away"
	PeersOnline  PeerSituation = "friends there"
)

// AllPeerSituations returns all companies, in the order of the table.
func AllPeerSituations() []PeerSituation { return []PeerSituation{NoPeers, PeersOffline, PeersOnline} }

// BaselineFaults is what a box in that company says without any harm, or while it catches up.
func (c PeerSituation) BaselineFaults() []status.FaultCode {
	always := []status.FaultCode{status.CodeClockUnset, status.CodeScrubOverdue, status.CodeNotInternetReachable, status.CodeReplicasSyncing, status.CodeReplicasNotVoting}
	return append(always, map[PeerSituation][]status.FaultCode{
		NoPeers:      {status.CodeSingleHouse, status.CodeTooFewHouses},
		PeersOffline: {status.CodeIsolated, status.CodePartitioned, status.CodeHouseOffline, status.CodeWritesUnreplicated, status.CodeReplicationUnknown},
	}[c]...)
}

// Availability is what people can do at a box.
type Availability string

// What may work, as the table calls it.
const (
	FullyAvailable      Availability = "all"     // log in, read every file, write
	SomeFilesUnreadable Availability = "some"    // log in and write; not every file can be read
	ReadOnly            Availability = "reading" // log in and read files
	Unavailable         Availability = "nothing"
	NotApplicable       Availability = "–" // such a box has no such file
)

// Allows reports whether the table's words, which may have an "or", cover what was seen.
func (w Availability) Allows(observed Availability) bool {
	return slices.Contains(strings.Split(string(w), " or "), string(observed))
}

// Expectation is what the table promises of one box.
type Expectation struct {
	Availability   Availability
	RequiredFaults []status.FaultCode // be said
	OptionalFaults []status.FaultCode // be said, too
}

// FileGroup is kinds of files that are harmed together.
type FileGroup struct {
	Name  string
	Kinds []string // none: the whole card
}

// Row is a row of the table.
type Row struct {
	FileGroups   []FileGroup
	Damages      []Damage
	Expectations map[PeerSituation]Expectation
	LosesData    bool // what no other house had
	NeedsKeeper  bool // has to act: friends do not heal it
}

// CombinedFileGroup is all subjects of the row at once.
func (r Row) CombinedFileGroup() FileGroup {
	all := FileGroup{Name: r.FileGroups[0].Name}
	for _, s := range r.FileGroups {
		all.Kinds = append(all.Kinds, s.Kinds...)
	}
	return all
}

const tableHeader = "| files | harm | alone | friends away | friends there | what heals |\n|---|---|---|---|---|---|\n"

// ParseDamageTable reads the rows from the text of raftnode/DESIGN.md. It is an error unless exactly one
// tells of each harm to each kind of file.
func ParseDamageTable(design string) (rows []Row, err error) {
	_, text, _ := strings.Cut(design, tableHeader)
	text, _, _ = strings.Cut(text, "\n\n")
	var last Row
	for line := range strings.Lines(text) {
		if last, err = parseRow(line, last); err != nil {
			return nil, fmt.Errorf("row %q: %w", line, err)
		}
		rows = append(rows, last)
	}
	return rows, checkCoverage(rows)
}

// parseRow reads a row; one that names no files is about those above it.
func parseRow(line string, above Row) (r Row, err error) {
	cols := strings.Split(line, "|")
	if len(cols) != 8 {
		return r, errors.New("want six columns")
	}
	r = Row{Expectations: map[PeerSituation]Expectation{}, LosesData: strings.Contains(cols[6], "**lost**"), NeedsKeeper: strings.Contains(cols[6], "**keeper**")}
	for _, name := range splitCell(cols[1]) {
		s, err := parseFileGroup(name)
		if err != nil {
			return r, err
		}
		r.FileGroups = append(r.FileGroups, s)
	}
	if r.FileGroups == nil {
		r.FileGroups = above.FileGroups
	}
	named := splitCell(cols[2])
	r.Damages = slices.DeleteFunc(AllDamages(), func(h Damage) bool { return !slices.Contains(named, string(h)) && !slices.Contains(named, "any") })
	if len(r.FileGroups) == 0 || len(r.Damages) < max(1, len(named)) {
		return r, errors.New("want files and harms")
	}
	var cell Expectation
	for i, situation := range AllPeerSituations() {
		if words := splitCell(cols[3+i]); len(words) > 0 { // else as on its left
			cell = parseExpectation(words)
		}
		r.Expectations[situation] = cell
	}
	return r, nil
}

func splitCell(column string) (list []string) {
	for item := range strings.SplitSeq(strings.NewReplacer("`", "", "←", "").Replace(column), ",") {
		if item = strings.TrimSpace(item); item != "" {
			list = append(list, item)
		}
	}
	return list
}

func parseFileGroup(name string) (FileGroup, error) {
	s := FileGroup{Name: name}
	for part := range strings.SplitSeq(name, " + ") {
		before := len(s.Kinds)
		for _, k := range statedir.Kinds() {
			if k.Name == part || part == "all notes" && k.Backup != statedir.NoBackup {
				s.Kinds = append(s.Kinds, k.Name)
			}
		}
		if len(s.Kinds) == before && name != "the whole card" {
			return s, fmt.Errorf("%q is no kind of file", part)
		}
	}
	return s, nil
}

func parseExpectation(words []string) Expectation {
	c := Expectation{Availability: Availability(words[0])}
	for _, w := range words[1:] {
		if code, optional := strings.CutSuffix(w, "?"); optional {
			c.OptionalFaults = append(c.OptionalFaults, status.FaultCode(code))
		} else {
			c.RequiredFaults = append(c.RequiredFaults, status.FaultCode(code))
		}
	}
	return c
}

func checkCoverage(rows []Row) (err error) {
	covered := map[string][]Damage{}
	for _, r := range rows {
		for _, s := range r.FileGroups {
			covered[s.Name] = append(covered[s.Name], r.Damages...)
		}
	}
	for _, k := range statedir.Kinds() {
		if !slices.Equal(slices.Sorted(slices.Values(covered[k.Name])), slices.Sorted(slices.Values(AllDamages()))) {
			err = errors.Join(err, fmt.Errorf("the table of damage tells of %q: %v; want each harm once", k.Name, covered[k.Name]))
		}
	}
	return err
}

// CheckFaults returns an error unless the faults are those of the cell. The usual ones need not stand in it.
func (c Expectation) CheckFaults(faults []status.Fault, baseline ...status.FaultCode) error {
	var reported []status.FaultCode
	for _, f := range faults {
		if !slices.Contains(baseline, f.Code) && !slices.Contains(c.OptionalFaults, f.Code) {
			reported = append(reported, f.Code)
		}
	}
	slices.Sort(reported)
	if reported = slices.Compact(reported); !slices.Equal(reported, slices.Sorted(slices.Values(c.RequiredFaults))) {
		return fmt.Errorf("said: %v; the table has %v", reported, c.RequiredFaults)
	}
	return nil
}

// ObservedAvailability names what works at a box that gave so many of some files, and took a write or not.
func ObservedAvailability(read, files int, wrote bool) Availability {
	switch {
	case wrote && read == files:
		return FullyAvailable
	case wrote:
		return SomeFilesUnreadable
	case read > 0:
		return ReadOnly
	}
	return Unavailable
}
