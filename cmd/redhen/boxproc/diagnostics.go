package boxproc

import (
	"fmt"
	"os"
	"regexp"
	"strings"

	"redhen/appliance/health/status"
)

// LogTail returns the last lines of a box's log file. See LastLines.
func LogTail(logFile string, lines int) string {
	output, err := os.ReadFile(logFile)
	if err != nil {
		return err.Error()
	}
	return LastLines(string(output), lines)
}

// LastLines returns the last lines of a program's output, with long lines truncated. A failed test
// prints this excerpt for every program that it ran. The excerpt is kept short because people often
// read only the last screen of a test run.
func LastLines(output string, lines int) string {
	all := strings.Split(strings.TrimSpace(output), "\n")
	all = all[max(0, len(all)-lines):]
	for i, line := range all {
		all[i] = shortenLogLine(line)
	}
	return strings.Join(all, "\n")
}

var logPrefixPattern = regexp.MustCompile(`^time=\S+T([0-9:.]+)\S* (level=INFO )?(msg=)?`)

// shortenLogLine reduces a log line's timestamp to the time of day, and truncates the line to fit
// on a screen.
func shortenLogLine(line string) string {
	const maxLineLen = 200
	line = logPrefixPattern.ReplaceAllString(line, "$1 ")
	if len(line) > maxLineLen {
		return line[:maxLineLen] + " …"
	}
	return line
}

// FormatStatus summarises a status report in a few lines, for diagnosing a failure.
func FormatStatus(r status.Report) string {
	var b strings.Builder
	fmt.Fprintf(&b, "safe: %s. %s\n", r.SafetyVerdict, r.SummaryText)
	for _, h := range r.Houses {
		fmt.Fprintf(&b, "  %s: %s; ", h.Name, h.Connection.Description)
	}
	for _, s := range r.Spaces {
		fmt.Fprintf(&b, "\n  %s (complete in %s; %d of %d decide, %d writes in one house)", s.Description, strings.Join(s.HousesWithCompleteCopy, ", "), s.VotingHouseCount, s.PlannedVotingHouseCount, s.UnreplicatedWrites)
	}
	for _, f := range r.Faults {
		fmt.Fprintf(&b, "\n  %s: %s %v", f.Code, f.Description, f.TechnicalDetails)
	}
	return b.String()
}
