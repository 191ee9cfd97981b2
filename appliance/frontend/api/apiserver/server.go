// Package apiserver serves the local HTTP API of a box. Package [api] defines the requests and
// responses, the socket, the client, and the terms used here.
//
// The handlers require no login, because anyone who can open the API socket is treated as the
// machine's administrator. [NewHandler] serves a working box, [UpdateOnlyHandler] a box whose
// software is too old for its circle, and [DegradedAPI] a box that cannot operate.
package apiserver

import (
	"context"
	"log/slog"
	"net/http"
	"strconv"

	"redhen/appliance/account/langpref"
	"redhen/appliance/circle"
	"redhen/appliance/circle/circlemerge"
	"redhen/appliance/circle/circlesplit"
	"redhen/appliance/circle/handover"
	"redhen/appliance/circle/rejoin"
	"redhen/appliance/feature/bucket"
	"redhen/appliance/feature/service"
	"redhen/appliance/feature/site"
	"redhen/appliance/files/rewind"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/download/export"
	"redhen/appliance/health/eventlog"
	"redhen/appliance/health/metrics"
	"redhen/appliance/health/monitor"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/appliance/public/trafficcap"
	"redhen/appliance/system/disklock"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// StatusSource reports the status and the event log of the circle. [monitor.Monitor] implements it.
type StatusSource interface {
	status.Reporter
	FreshReport(ctx context.Context) (status.Report, error)
	EventLog(in *i18n.Translator, limit int) ([]eventlog.Line, error)
}

var _ StatusSource = (*monitor.Monitor)(nil)

// SpaceProvider gives access to all spaces, regardless of their owners.
type SpaceProvider interface {
	// AllSpaces returns all spaces, sorted by name.
	AllSpaces() ([]circlestate.Space, error)
	// OwnerView returns the owner's view of a space. It returns [space.ErrNotFound] if no space has
	// the name.
	OwnerView(name string) (*space.FS, error)
}

// Config holds the dependencies of the API. All fields are required unless their comment says what
// nil means.
type Config struct {
	Traffic            *trafficcap.Tracker
	BoxInfo            func() api.BoxInfo
	Circle             *circle.Circle
	RejoinManager      RejoinManager
	CircleSplitManager *circlesplit.Manager
	HandoverManager    *handover.Manager // nil disables transferring boxes to other keepers
	Status             StatusSource
	SpaceProvider      SpaceProvider
	Export             export.Source
	Rewind             *rewind.Service
	Sites              site.Sites
	Maintenance        Maintenance
	Buckets            bucket.Buckets
	Services           service.Console
	MoveService        func(context.Context, ident.ShardID) error
	DiskLock           *disklock.Manager
	DirectoryHost      DirectoryHost
	DirectoryStore     DirectorySettingsStore
	DrillRunner        DrillRunner
	SelfTester         SelfTester
	SDCardWriter       SDCardWriter    // nil if the box does not run from an SD card
	UpdateInstaller    UpdateInstaller // nil if the box takes no updates
	DataDisks          DataDiskManager // nil if the box does not run from an SD card
	// RequiredVersionHint returns a sentence, shown with an invitation to join the circle, that says which
	// redhen version the joining box needs. A nil function or an empty result means that any
	// version will do.
	RequiredVersionHint func(*i18n.Translator) string
	// SetPublicDHT turns the use of public DHT peers on or off.
	SetPublicDHT func(on bool) error
	// MarkRestoredFromBackup records that the box's data was restored from an old backup.
	MarkRestoredFromBackup func(context.Context) error
	DomainManager          api.DomainManager
	CircleMergeCoordinator *circlemerge.Coordinator // nil disables circle merges
	LanguagePrefs          *langpref.Store          // nil means that no user has chosen a language
	Logger                 *slog.Logger
}

// RejoinManager manages the boxes that were removed from the circle and are waiting to rejoin.
// [rejoin.Manager] implements it.
type RejoinManager interface {
	PendingRequests() []rejoin.Request
	Approve(ctx context.Context, box ident.BoxID) error
	Reject(box ident.BoxID) error
	ChooseSide(house string, key ident.Key) error
}

var _ RejoinManager = (*rejoin.Manager)(nil)

type server struct{ Config }

// NewHandler returns an HTTP handler that serves the API.
func NewHandler(cfg Config) http.Handler {
	s := &server{cfg}
	mux := http.NewServeMux()
	handle := func(pattern string, handler func(*http.Request) (any, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			r.Body = http.MaxBytesReader(w, r.Body, api.MaxRequestBodyBytes)
			out, err := handler(r)
			s.writeResponse(w, out, err)
		})
	}
	handle("GET /v1/box", func(*http.Request) (any, error) { return s.BoxInfo(), nil })
	handle("GET /v1/status", s.handleStatus)
	handle("GET /v1/diary", s.handleEventLog)
	mux.HandleFunc("POST /v1/scrub", s.handleScrub)
	handle("POST /v1/wait", s.handleWait)
	handle("GET /v1/selftest", s.handleSelfTestReport)
	handle("POST /v1/selftest", s.handleStartSelfTest)
	handle("GET /v1/unsent", s.handleDescribeCorruptJournals)
	handle("DELETE /v1/unsent", s.handleDiscardCorruptJournals)
	handle("DELETE /v1/stranded/{name}", s.handleDismissStrandedWrites)
	mux.HandleFunc("POST /v1/drill", s.handleRunDrill)
	handle("GET /v1/drill", s.handleLastDrillReport)
	handle("PUT /v1/drill/consent", s.handleSetDrillConsent)
	handle("PUT /v1/strangers", s.handleSetPublicDHT)
	handle("GET /v1/directories", s.handleListDirectories)
	handle("PUT /v1/directories", s.handleChangeDirectories)
	handle("POST /v1/directories/check", s.handleCheckDirectories)
	s.registerDomainRoutes(handle)
	s.registerHandoverRoutes(handle)
	s.registerMergeRoutes(handle)
	s.registerSplitRoutes(handle)
	s.registerServiceRoutes(handle)
	s.registerEncryptionRoutes(handle)
	handle("PUT /v1/names", s.handleRename)
	handle("GET /v1/addresses", s.handleListAddresses)
	handle("PUT /v1/addresses", s.handleSetAddress)
	handle("GET /v1/room", s.handleGetQuota)
	handle("PUT /v1/room", s.handleSetQuota)
	handle("PUT /v1/room/reserve", s.handleSetKeeperShare)
	handle("GET /v1/traffic", s.handleGetTraffic)
	handle("PUT /v1/traffic", s.handleSetTrafficCap)
	handle("POST /v1/restored", func(r *http.Request) (any, error) { return nil, s.MarkRestoredFromBackup(r.Context()) })
	handle("POST /v1/anew", handleResetWhenHealthy)
	handle("POST /v1/found", s.handleCreateCircle)
	mux.HandleFunc("POST /v1/join", s.handleJoin)
	handle("GET /v1/invites", s.handleListInvites)
	handle("POST /v1/invites/box", s.handleInviteBox)
	handle("POST /v1/gifts", s.handleCreateGift)
	handle("GET /v1/gifts/check", s.handleCheckGift)
	handle("POST /v1/gifts/{ticket}/extend", s.handleExtendGift)
	handle("GET /v1/cards", s.handleListSDCards)
	handle("GET /v1/disks", s.handleListDataDisks)
	handle("GET /v1/disks/status", s.handleDataDiskStatus)
	handle("POST /v1/disks", s.handleChooseDataDisk)
	handle("GET /v1/update", s.handleUpdateStatus)
	handle("POST /v1/update", s.handleUpdateRequest)
	mux.HandleFunc("PUT /v1/update", s.handleUploadUpdate)
	handle("POST /v1/invites/account", s.handleInviteAccount)
	handle("DELETE /v1/invites/{ticket}", s.handleRevokeTicket)
	handle("POST /v1/waiting/{box}", s.handleApproveBox)
	handle("DELETE /v1/waiting/{box}", s.handleRejectBox)
	handle("GET /v1/gone", s.handleLostBoxPreview)
	handle("POST /v1/gone", s.handleDeclareLost)
	mux.HandleFunc("POST /v1/retire", s.handleRetire)
	handle("DELETE /v1/retire", s.handleCancelRetire)
	handle("GET /v1/takeover", s.handleTakeoverPreviews)
	handle("POST /v1/takeover", s.handleTakeover)
	handle("POST /v1/keep", s.handleChooseSide)
	handle("GET /v1/accounts", s.handleListAccounts)
	handle("POST /v1/accounts", s.handleAddAccount)
	handle("DELETE /v1/accounts/{login}", s.handleRemoveAccount)
	handle("PUT /v1/accounts/{login}/password", s.handleSetPassword)
	handle("GET /v1/accounts/{login}/devices", s.handleListAppPasswords)
	handle("POST /v1/accounts/{login}/devices", s.handleAddAppPassword)
	handle("DELETE /v1/accounts/{login}/devices/{id}", s.handleRemoveAppPassword)
	handle("GET /v1/accounts/{login}/tree", s.handleListDir)
	mux.HandleFunc("GET /v1/accounts/{login}/file", s.handleDownloadFile)
	handle("GET /v1/spaces", s.handleListSpaces)
	handle("GET /v1/spaces/{space}/tree", s.handleListDir)
	mux.HandleFunc("GET /v1/spaces/{space}/file", s.handleDownloadFile)
	s.registerBucketRoutes(handle)
	s.registerRewindRoutes(mux, handle)
	s.registerImportRoutes(mux)
	s.registerSiteRoutes(mux, handle)
	mux.Handle("GET /metrics", metrics.Handler(cfg.Status))
	handle("/", func(*http.Request) (any, error) {
		return nil, &api.Error{Code: api.CodeBadRequest, Message: "This box does not support that request. Nothing was changed. Use the same version of redhen as the box."}
	})
	return mux
}

func (s *server) handleStatus(r *http.Request) (any, error) {
	if !s.Circle.IsClaimed() {
		return nil, circle.ErrNoCircle
	}
	return s.Status.FreshReport(r.Context())
}

func (s *server) handleSetPublicDHT(r *http.Request) (any, error) {
	var in api.ToggleRequest
	if err := decodeRequest(r, &in); err != nil {
		return nil, err
	}
	return nil, s.SetPublicDHT(in.On)
}

func (s *server) handleRename(r *http.Request) (any, error) {
	var to api.RenameRequest
	if err := decodeRequest(r, &to); err != nil {
		return nil, err
	}
	by, err := s.keeperAccountID()
	if err != nil {
		return nil, err
	}
	return nil, s.Circle.RenameBoxAndHouse(r.Context(), by, to.HouseName, to.BoxName)
}

func (s *server) handleEventLog(r *http.Request) (any, error) {
	limit, err := strconv.Atoi(r.FormValue("limit"))
	if err != nil || limit < 1 || limit > circlestate.MaxEvents {
		limit = 100
	}
	lines, err := s.Status.EventLog(i18n.FromContext(r.Context()), limit)
	if lines == nil {
		lines = []eventlog.Line{}
	}
	return lines, err
}

func (s *server) handleListSpaces(*http.Request) (any, error) {
	all, err := s.SpaceProvider.AllSpaces()
	if err != nil {
		return nil, err
	}
	owners, err := s.loginNamesByID()
	list := []api.Space{}
	for _, sp := range all {
		if sp.Bucket != nil {
			continue // a bucket has no files
		}
		list = append(list, api.Space{
			Name:       sp.Name,
			Title:      sp.Title,
			OwnerLogin: owners[sp.OwnerID],
			CopyCount:  sp.WantedCopies(),
			IsSite:     sp.Site != nil,
		})
	}
	return list, err
}
