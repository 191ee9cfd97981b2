// Package compose turns a compose file into the settings of a hosted program. [Load] reads the file
// and those that it names, and [Project.Plan] combines the result with the images, the user's choices
// and the installed program.
//
// The package reads only from the [Files] that it is given, and never from this machine's file system
// or environment. Each key of the Compose specification is supported, refused with a problem, or named
// in a note as having no effect. An unknown key is a problem.
//
// Variables and .env files go through the Compose project's own code. Its loader is not used, because
// that opens files by itself, stops at the first error, and knows no line numbers. A test compares the
// two loaders on generated projects.
package compose

import (
	"cmp"
	"fmt"
	"io/fs"
	"reflect"
	"slices"
	"strings"

	"redhen/raftnode/fsm/circlestate"
)

// MaxFileBytes limits a compose file, and each file that is read with it.
const MaxFileBytes = 1 << 20

// maxFindings limits the problems, the questions, and each group of the notes of a project.
const maxFindings = 100

// Files holds what the user has uploaded. Names are valid in the sense of [fs.ValidPath].
type Files interface {
	// Stat describes a file or a folder. It does not follow a symbolic link.
	Stat(name string) (_ FileInfo, exists bool)
	// ReadFile returns the content of a regular file.
	ReadFile(name string) ([]byte, error)
}

// FileInfo describes an entry of [Files].
type FileInfo struct {
	Mode fs.FileMode
	Size int64 // of a folder: the size of all files in it, if that is known
	// IsLoose marks a file that was uploaded by itself, so that its folder is unknown.
	IsLoose bool
}

// Options configures [Load].
type Options struct {
	// Name is the name of the service.
	Name string
	// Folder is the name of the folder from which the files come, or empty if that is unknown.
	Folder string
	// FormatLevel is the circle's format level. Zero stands for the newest.
	FormatLevel uint64
	// ComposeFiles names the compose file, and then those that override it. If it is empty, Load looks
	// for the names that Docker Compose looks for.
	ComposeFiles []string
	// Variables take precedence over those of the .env file.
	Variables map[string]string
	// SecretVariables names the variables that are secret, whatever they are called.
	SecretVariables []string
	// Installed is the program that is to be updated, with the values of its secrets, or nil.
	Installed *circlestate.Program

	remembered map[string]string // the variables of the installed program that the files may lack
}

// Position is a place in an uploaded file. Line is zero for a whole file.
type Position struct {
	File string
	Line int
}

// Finding is a problem or a note. Its message never contains the value of a variable.
type Finding struct {
	Position
	Key  string // of the message
	Args []any
}

// Question asks for a variable that has no value.
type Question struct {
	Position
	Variable string
	Reason   string // as the compose file gives it
	// IsRequired is false if the variable may stay empty.
	IsRequired bool
	IsSecret   bool
}

// Report holds what the user must know before an installation.
type Report struct {
	// Problems prevent the installation, and Notes do not.
	Problems, Notes []Finding
	Questions       []Question
}

// IsBlocked reports whether there is a problem, or a question that needs an answer.
func (r *Report) IsBlocked() bool {
	return len(r.Problems) > 0 || slices.ContainsFunc(r.Questions, func(q Question) bool { return q.IsRequired })
}

// AddProblem adds a problem, unless the report has it already.
func (r *Report) AddProblem(at Position, key string, args ...any) {
	if len(r.Problems) < maxFindings {
		r.Problems = addFinding(r.Problems, at, key, args)
	}
}

// AddNote adds a note, unless the report has it already.
func (r *Report) AddNote(at Position, key string, args ...any) {
	group, count := Finding{Key: key}.Group(), 0
	for _, note := range r.Notes {
		if note.Group() == group {
			count++
		}
	}
	if count < maxFindings {
		r.Notes = addFinding(r.Notes, at, key, args)
	}
}

// addFinding keeps the list in the order of files and lines.
func addFinding(list []Finding, at Position, key string, args []any) []Finding {
	f := Finding{Position: at, Key: key, Args: slices.Clone(args)}
	for i, arg := range f.Args {
		if text, ok := arg.(string); ok {
			f.Args[i] = Shorten(text)
		}
	}
	if slices.ContainsFunc(list, func(other Finding) bool { return reflect.DeepEqual(f, other) }) {
		return list
	}
	list = append(list, f)
	slices.SortStableFunc(list, func(a, b Finding) int { return cmp.Or(cmp.Compare(a.File, b.File), a.Line-b.Line) })
	return list
}

// Shorten makes a text from a file fit for a message, also on a terminal.
func Shorten(text string) string {
	quoted := fmt.Sprintf("%.160q", text)
	return strings.NewReplacer(`\"`, `"`, `\\`, `\`).Replace(quoted[1 : len(quoted)-1])
}

func (r *Report) ask(q Question) {
	i := slices.IndexFunc(r.Questions, func(other Question) bool { return other.Variable == q.Variable })
	switch {
	case i >= 0 && q.IsRequired && !r.Questions[i].IsRequired:
		r.Questions[i] = q
	case i < 0 && len(r.Questions) < maxFindings:
		r.Questions = append(r.Questions, q)
	case i < 0:
		r.AddProblem(Position{File: q.File}, "compose.problem.too-complex")
	}
}

// Project is a compose file with everything that it includes.
type Project struct {
	Report
	// File is the name of the compose file, or empty if there is none.
	File string

	name       string                      // Docker's name for the project
	record     *circlestate.ComposeProject // nil if the circle cannot store it
	containers []*container
	extension  Choices           // from the key x-redhen
	variables  map[string]string // those that were used
	isMarked   map[string]bool   // the variables that the user has called secret, now or earlier
	secrets    secretFinder
	installed  *circlestate.Program
}

// IsExport reports whether the compose file is one that a box writes into an export.
func (p *Project) IsExport() bool { return p.extension.Port != 0 }

// ImageUse names the image of a container.
type ImageUse struct {
	Position
	Container string
	Name      string
	// PullPolicy is the value of pull_policy, such as "always" or "never".
	PullPolicy string
}

// Images returns the image of each container.
func (p *Project) Images() (uses []ImageUse) {
	for _, c := range p.containers {
		uses = append(uses, ImageUse{Position: c.imageAt, Container: c.Name, Name: c.ImageName, PullPolicy: c.pullPolicy})
	}
	return uses
}

func (p *Project) container(name string) *container {
	for _, c := range p.containers {
		if c.Name == name {
			return c
		}
	}
	return nil
}
