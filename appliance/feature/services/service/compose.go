package service

import (
	"errors"
	"io/fs"

	"redhen/raftnode/fsm/circlestate"
)

// ComposeSettings holds the choices for an installation or an update from a compose file.
type ComposeSettings struct {
	UploadID string `json:"upload"` // the ID of the uploaded files
	// Files names the compose file in the upload, and then its overrides. It is rarely needed.
	Files []string `json:"files,omitempty"`
	// Variables and SecretVariables take precedence over the .env file. The upload keeps them for later
	// requests. A variable whose name suggests a password is secret in either.
	Variables       map[string]string `json:"variables,omitempty"`
	SecretVariables map[string]string `json:"secret_variables,omitempty"`

	Web       string `json:"web,omitempty"`  // the container that serves HTTP
	Port      int    `json:"port,omitempty"` // on which it does so
	MemoryMiB int    `json:"memory_mib,omitempty"`
	DiskMiB   int    `json:"disk_mib,omitempty"`
	IsStopped bool   `json:"stopped,omitempty"` // leaves the program stopped

	// PullsImages makes an update download the images whose names have not changed.
	PullsImages bool `json:"pull,omitempty"`
	// RemovesUnused makes an update remove the data folders and secrets that the file no longer has.
	RemovesUnused bool `json:"remove_unused,omitempty"`

	// RegistryLogin and RegistryPassword are sent only to Registry, and are not stored. Registry may be
	// empty if all images come from one.
	Registry         string `json:"registry,omitempty"`
	RegistryLogin    string `json:"registry_login,omitempty"`
	RegistryPassword string `json:"registry_password,omitempty"`
}

// ComposePreview says what an installation or an update from a compose file would do. It never has
// the value of a secret. Its sentences are translated.
type ComposePreview struct {
	File string `json:"file"` // the name of the compose file
	// IsReady says that there is no problem, and no question that needs an answer.
	IsReady   bool              `json:"ready"`
	Problems  []ComposeFinding  `json:"problems"`
	Notes     []ComposeFinding  `json:"notes"`
	Questions []ComposeQuestion `json:"questions"`
	// NoteGroups has the notes again, by subject and with the most important first.
	NoteGroups []ComposeNoteGroup `json:"note_groups,omitempty"`
	// LoginRegistry is the host name of a registry that asks for a login.
	LoginRegistry string `json:"login_registry,omitempty"`

	// The remaining fields are set once the files and the images have been read without a problem.

	Containers []ComposeContainer `json:"containers"` // in the order in which they start
	// Endpoints lists the ports that may serve HTTP, as CONTAINER:PORT. If NeedsEndpoint is set, the
	// request must name the container and the port.
	Endpoints     []string `json:"endpoints,omitempty"`
	NeedsEndpoint bool     `json:"needs_endpoint,omitempty"`
	MemoryMiB     int      `json:"memory_mib,omitempty"`
	DiskMiB       int      `json:"disk_mib,omitempty"`
	// HasUnused says that the program has data folders or secrets that the file no longer has.
	HasUnused bool `json:"has_unused,omitempty"`
}

// HasManyNotes reports whether the notes are easier to read under the titles of their groups.
func (p ComposePreview) HasManyNotes() bool { return len(p.NoteGroups) > 0 && len(p.Notes) > 5 }

// ComposeFinding is a problem or a note about a compose file.
type ComposeFinding struct {
	File    string `json:"file,omitempty"`
	Line    int    `json:"line,omitempty"`
	Message string `json:"message"` // begins with the file and the line
}

// ComposeNoteGroup holds the notes about one subject.
type ComposeNoteGroup struct {
	Subject string `json:"subject"` // access, left-out, update, values or no-effect
	Title   string `json:"title"`
	// Messages has one entry for notes that say the same about several lines.
	Messages []string `json:"messages"`
}

// ComposeQuestion asks for the value of a variable.
type ComposeQuestion struct {
	ComposeFinding
	Variable   string `json:"variable"`
	IsRequired bool   `json:"required"` // otherwise it may stay empty
	IsSecret   bool   `json:"secret"`
}

// ComposeContainer describes a container of a preview.
type ComposeContainer struct {
	Name  string `json:"name"`
	Image string `json:"image"`
	// ImageSource is registry, archive or installed.
	ImageSource string `json:"image_source"`
	Port        int    `json:"port,omitempty"` // set for the container that serves HTTP
	// Command has the entry point and the arguments that the file sets, with dots for passwords.
	Command     string            `json:"command,omitempty"`
	StartsAfter []string          `json:"starts_after,omitempty"`
	Folders     []ComposeFolder   `json:"folders,omitempty"`
	Files       []string          `json:"files,omitempty"` // the paths of files that are settings
	Env         map[string]string `json:"env,omitempty"`
	SecretEnv   []string          `json:"secret_env,omitempty"` // only the names
}

// ComposeFolder is a data folder as a container of a preview has it.
type ComposeFolder struct {
	Name   string `json:"name"` // in downloads
	Path   string `json:"path"`
	IsKept bool   `json:"kept,omitempty"`   // it exists, and keeps its content
	Source string `json:"source,omitempty"` // the uploaded file or folder that fills it
}

// ProgramWithSecrets returns a copy of a hosted service's program whose secrets have their values.
// Placeholders are not replaced. A secret that is lost has no value.
func (r Registry) ProgramWithSecrets(s Service) (circlestate.Program, error) {
	secrets, err := r.readSecrets(s.ID, s.Program)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return circlestate.Program{}, err
	}
	p := s.Program.Clone()
	for key, value := range secretsOf(&p) {
		*value = secrets.Variables[key].Value
	}
	return p, nil
}

// CheckComposeLevel returns [space.ErrBoxOutdated] unless the circle can run compose files.
func (r Registry) CheckComposeLevel() error {
	return r.sites.CheckFormatLevel(circlestate.ContainersMinFormatLevel)
}

// WithoutSecrets returns a copy of p whose secrets have no values.
func WithoutSecrets(p circlestate.Program) circlestate.Program {
	p = p.Clone()
	takeSecrets(&p)
	return p
}
