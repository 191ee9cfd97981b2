package serviceapi

import (
	"bytes"
	"encoding/json"
	"io"

	"redhen/appliance/feature/services/service"
	"redhen/appliance/frontend/api"
)

var (
	// InstallProgram installs or updates the program of a service, which it creates if necessary. It
	// stops, and leaves no new service, if the client disconnects.
	InstallProgram = api.StreamOp[ProgramRequest, ProgramProgress]{Route: "POST /v1/services/{service}/program", Access: api.User}
	// UploadProgram does the same with an image in an archive. The body is the JSON of InstallProgram's
	// request, followed at once by the archive.
	UploadProgram = api.StreamOp[UploadProgramRequest, ProgramProgress]{Route: "PUT /v1/services/{service}/archive", Access: api.User}
	// ListSnapshots lists the saved states of a hosted service, newest first.
	ListSnapshots = api.Op[SnapshotListRequest, []service.Snapshot]{Route: "GET /v1/services/{service}/snapshots", Access: api.User, Harmless: true}
	// RollBackService returns the data, the image, the settings and the secrets of a hosted service to a
	// snapshot. The client secret stays.
	RollBackService = api.Op[RollBackRequest, service.Snapshot]{Route: "POST /v1/services/{service}/rollback", Access: api.User}
	// DownloadServiceData returns a snapshot as a tar archive.
	DownloadServiceData = api.RawOp[SnapshotRequest]{Route: "GET /v1/services/{service}/data", Access: api.User}
	// GetServiceLog returns the recent output of a hosted service at each box, the newest last.
	GetServiceLog = api.Op[LogRequest, []service.Output]{Route: "GET /v1/services/{service}/log", Access: api.User}
	// ExecInService runs a command in the container of a hosted service, and waits for it to end.
	ExecInService = api.Op[ExecRequest, service.Output]{Route: "POST /v1/services/{service}/exec", Access: api.User}

	// ListHosting lists the hosted services, and what this box does for each.
	ListHosting = api.Op[api.None, []service.HostingOverview]{Route: "GET /v1/hosting", Access: api.BoxKeeper, Harmless: true}
	// AllowHosting allows a hosted service to run on this box, with its present limits.
	AllowHosting = api.Op[AllowHostingRequest, api.None]{Route: "PUT /v1/hosting/{service}", Access: api.BoxKeeper, NeedsPassword: true}
	// WithdrawHosting ends or declines the hosting of a service on this box.
	WithdrawHosting = api.Op[WithdrawHostingRequest, api.None]{Route: "DELETE /v1/hosting/{service}", Access: api.BoxKeeper}
)

// ProgramRequest installs or updates the program of a service.
type ProgramRequest struct {
	Service  string `json:"-" path:"service"`
	As       string `json:"-" query:"as" self:"true"` // the login name of the user who acts
	IsUpdate bool   `json:"-" query:"update"`         // changes, stops or starts an installed program
	service.ProgramSettings
	Preset   string `json:"preset,omitempty"`   // gitea, gotosocial or vaultwarden; not for an update
	Audience string `json:"audience,omitempty"` // managers, circle or public; a preset implies public
}

// UploadProgramRequest installs or updates a program from an archive.
type UploadProgramRequest struct {
	Service  string `json:"-" path:"service"`
	As       string `json:"-" query:"as" self:"true"` // the login name of the user who acts
	IsUpdate bool   `json:"-" query:"update"`
	api.Upload
}

// ProgramProgress is one line of the response to an installation or an update.
type ProgramProgress struct {
	DoneBytes  int64             `json:"done"`              // of the image
	TotalBytes int64             `json:"total"`             // of the image, as it is stored
	IsWaiting  bool              `json:"waiting,omitempty"` // the box cannot reach the registry or the other houses, and keeps trying
	Result     *service.Overview `json:"result,omitempty"`  // set in the last line after a success
	Error      *api.Error        `json:"error,omitempty"`   // set in the last line after a failure
}

// FinalStatus implements [api.ProgressLine].
func (p ProgramProgress) FinalStatus() (bool, *api.Error) { return p.Result != nil, p.Error }

// LogRequest asks for the output of a hosted service.
type LogRequest struct {
	Service   string `json:"-" path:"service"`
	As        string `json:"-" query:"as" self:"true"` // the login name of the user who acts
	Container string `json:"-" query:"container"`      // by default all containers
}

// SnapshotListRequest asks for the history of a hosted service.
type SnapshotListRequest struct {
	Service  string `json:"-" path:"service"`
	As       string `json:"-" query:"as" self:"true"` // the login name of the user who acts
	WantsAll bool   `json:"-" query:"all"`            // instead of a selection
	// Snapshot asks for only the snapshot with this ID, with the secrets that going back to it would change.
	Snapshot string `json:"-" query:"snapshot"`
}

// RollBackRequest asks to return a hosted service to a snapshot.
type RollBackRequest struct {
	Service      string `json:"-" path:"service"`
	As           string `json:"-" query:"as" self:"true"` // the login name of the user who acts
	Snapshot     string `json:"-" query:"snapshot"`       // its ID
	KeepsSecrets bool   `json:"-" query:"keep_secrets"`   // the secrets that the program has now keep their values
}

// SnapshotRequest names a snapshot of a hosted service.
type SnapshotRequest struct {
	Service  string `json:"-" path:"service"`
	As       string `json:"-" query:"as" self:"true"` // the login name of the user who acts
	Snapshot string `json:"-" query:"snapshot"`       // its ID; a download may omit it for the newest
}

// ExecRequest describes a command to run in a container.
type ExecRequest struct {
	Service   string   `json:"-" path:"service"`
	As        string   `json:"-" query:"as" self:"true"` // the login name of the user who acts
	Args      []string `json:"args"`
	Container string   `json:"container,omitempty"` // by default the one that serves HTTP
}

// AllowHostingRequest gives consent to a service. If it has limits, the request is refused if the
// service asks for more.
type AllowHostingRequest struct {
	Service   string `json:"-" path:"service"`
	MemoryMiB int    `json:"-" query:"memory_mib"`
	DiskMiB   int    `json:"-" query:"disk_mib"`
}

// WithdrawHostingRequest names a hosted service.
type WithdrawHostingRequest struct {
	Service string `json:"-" path:"service"`
}

// NewUploadProgramRequest returns the request that carries out r with the image in an archive.
func NewUploadProgramRequest(r ProgramRequest, archive io.Reader) UploadProgramRequest {
	settings, _ := json.Marshal(r) // its types always encode
	return UploadProgramRequest{r.Service, r.As, r.IsUpdate, api.Upload{Content: io.MultiReader(bytes.NewReader(settings), archive)}}
}
