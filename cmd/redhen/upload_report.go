package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"golang.org/x/text/unicode/norm"

	"redhen/appliance/feature/files/fileapi"
	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
	"redhen/provision/text/collation"
)

// uploadReport is the result of "redhen account upload". It counts a file only after the box has
// acknowledged it. The add methods are safe for concurrent use.
type uploadReport struct {
	Login  string `json:"login"`
	Folder string `json:"folder"`

	mu             sync.Mutex // guards the fields below until the upload ends
	NewCount       int        `json:"files"`
	NewBytes       int64      `json:"bytes"`
	UnchangedCount int        `json:"same"`
	// DurableCopyCount is the smallest number of houses that have one of the new files.
	DurableCopyCount int             `json:"kept"`
	Renamed          []renamedUpload `json:"renamed,omitempty"`
	LeftOut          []string        `json:"left_out,omitempty"` // symbolic links and special files
	Failures         []failedUpload  `json:"failed,omitempty"`
	IsComplete       bool            `json:"complete"` // nothing has failed, and the upload was not interrupted
}

// renamedUpload is a file or a folder that has another name on the box than on this machine.
type renamedUpload struct {
	Source string `json:"from"`
	Path   string `json:"path"`
}

// failedUpload is a file, or a folder with all its content, that was not uploaded.
type failedUpload struct {
	Source string `json:"from"`
	Reason string `json:"sentence"`
}

func (r *uploadReport) addFile(source, wantedPath string, size int64, stored fileapi.UploadedFile) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.noteName(source, wantedPath, stored.Path)
	if stored.Unchanged {
		r.UnchangedCount++
		return
	}
	if r.NewCount == 0 || stored.DurableCopyCount < r.DurableCopyCount {
		r.DurableCopyCount = stored.DurableCopyCount
	}
	r.NewCount++
	r.NewBytes += size
}

func (r *uploadReport) addFolder(source, wantedPath, path string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.noteName(source, wantedPath, path)
}

// noteName records a change of name. The caller holds mu.
func (r *uploadReport) noteName(source, wantedPath, path string) {
	if path != norm.NFC.String(wantedPath) { // nobody sees the difference between the Unicode forms
		r.Renamed = append(r.Renamed, renamedUpload{source, path})
	}
}

func (r *uploadReport) addLeftOut(source string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.LeftOut = append(r.LeftOut, source)
}

func (r *uploadReport) addFailure(source, reason string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Failures = append(r.Failures, failedUpload{source, reason})
}

// finish completes the report after the last upload has ended.
func (r *uploadReport) finish(hasTriedAll bool) {
	r.IsComplete = hasTriedAll && len(r.Failures) == 0
	slices.SortFunc(r.Renamed, func(a, b renamedUpload) int { return cmp.Compare(a.Source, b.Source) })
	slices.SortFunc(r.Failures, func(a, b failedUpload) int {
		return cmp.Or(cmp.Compare(a.Reason, b.Reason), cmp.Compare(a.Source, b.Source))
	})
}

func (r *uploadReport) writeText(w io.Writer) {
	place := fmt.Sprintf("%s in the files of %s", collation.DisplayName(r.Folder), r.Login)
	if r.NewCount == 0 {
		fmt.Fprintf(w, "Uploaded no new files to %s.\n", place)
	} else {
		const text = "Uploaded %s (%s) to %s, stored in %s.\n"
		fmt.Fprintf(w, text, pluralize(r.NewCount, "file"), status.FormatBytes(r.NewBytes), place, pluralize(r.DurableCopyCount, "house"))
	}
	if r.UnchangedCount > 0 {
		fmt.Fprintf(w, "Already there: %s.\n", pluralize(r.UnchangedCount, "file"))
	}
	if len(r.Renamed) > 0 {
		fmt.Fprintln(w, "Stored under another name, because the name was taken or is not allowed:")
	}
	for _, renamed := range r.Renamed {
		fmt.Fprintf(w, "  %s as %s\n", displayLocalPath(renamed.Source), collation.DisplayName(renamed.Path))
	}
	if len(r.LeftOut) > 0 {
		fmt.Fprintln(w, "Left out, because they are symbolic links or special files:")
	}
	for _, source := range r.LeftOut {
		fmt.Fprintln(w, "  "+displayLocalPath(source))
	}
	if r.NewCount > 0 && r.DurableCopyCount < 2 {
		fmt.Fprintln(w, "Keep the originals until redhen status shows a copy in another house.")
	}
}

// failureError returns an error that lists the failures by reason, or nil if there are none.
func (r *uploadReport) failureError() error {
	if len(r.Failures) == 0 {
		return nil
	}
	lines := []string{"The upload is incomplete. Fix the following, and run the same command again."}
	for i, failure := range r.Failures {
		if i == 0 || failure.Reason != r.Failures[i-1].Reason {
			lines = append(lines, failure.Reason)
		}
		lines = append(lines, "  "+displayLocalPath(failure.Source))
	}
	return &api.Error{Code: "upload", Message: strings.Join(lines, "\n")}
}

// displayLocalPath keeps a path on one line of the output.
func displayLocalPath(path string) string {
	return collation.DisplayName(strings.ReplaceAll(path, "\n", `\n`))
}
