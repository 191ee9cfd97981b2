// Package monitor collects the facts about the health of a box and its circle. A [Monitor] queries
// the boxes, reads the hardware, caches the results, saves the replication history and appends to
// the event log. It passes the facts to [rules.BuildReport] to produce a [status.Report].
package monitor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"redhen/appliance/health/facts"
	"redhen/appliance/health/rules"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/pair"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
)

// RaftNode is the part of [raftnode.Node] that this package uses.
type RaftNode interface {
	CircleStatus(ctx context.Context) ([]raftnode.Status, error)
	ViewCircleState(fn func(circlestate.View) error) error
	// ProposeCommand proposes a change to the circle state. This package uses it to append events.
	ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
}

var _ RaftNode = (*raftnode.Node)(nil)

// QuotaSource reports the quota of each user and the boxes that have no space for a replica.
// [raftnode.Node] implements it.
type QuotaSource interface {
	UserQuotas() map[ident.AccountID]raftnode.UserQuota
	CapacityShortfalls() []placement.CapacityShortage
}

var _ QuotaSource = (*raftnode.Node)(nil)

// Config holds the data sources and settings of a [Monitor]. Box and RaftNode are required.
type Config struct {
	Box      ident.BoxID
	RaftNode RaftNode
	// LocalStatus returns the status of this box without querying other boxes, like
	// [raftnode.Node.Status]. If it is nil, every poll queries the other boxes.
	LocalStatus func(context.Context) (raftnode.Status, error)
	// PeerLinks returns the connections to the other boxes, like [p2p.Host.LinkStatuses]. If it is nil,
	// heartbeats alone determine the connection status of each box.
	PeerLinks func() []p2papi.LinkStatus
	// NodeActivity returns a channel that is closed on the next activity at the node, like
	// [raftnode.Node.NextActivity]. If it is nil, the node is never considered idle.
	NodeActivity func() <-chan struct{}
	// AnyBoxInternetReachable reports whether some box of the circle is reachable from the internet. If
	// it is nil, that is assumed.
	AnyBoxInternetReachable func() bool
	// DHTStatus reports whether boxes may use public DHT peers to find each other, and whether they
	// currently do. RentedRelays returns the rented relay servers through which this box is
	// reachable. A nil function means false or none.
	DHTStatus    func() (on, used bool)
	RentedRelays func() []addrbook.RentedRelay
	// Reachability and PeerReachability report what keeps this box and other boxes from being
	// reachable from the internet, like [p2p.Host.Reachability] and [p2p.Host.ReachabilityOf]. If
	// either is nil, that is unknown.
	Reachability     func() p2papi.Reachability
	PeerReachability func(ident.BoxID) addrbook.InboundReachability
	// Diagnose explains why a box is not connected, like [p2p.Host.Diagnose]. PeerPort returns the
	// port on which this box listens for other boxes. Either may be nil.
	Diagnose func(ident.BoxID) p2papi.Diagnosis
	PeerPort func() int
	// DiskSpace returns the capacity and free space for the state directory; see [ReadDiskSpace]. If it
	// is nil, they are unknown.
	DiskSpace func() (facts.DiskSpace, error)
	// RetainedBytes returns the size of each user's trash and old versions on this box, like
	// [raftnode.Node.RetainedBytesByOwner]. If it is nil, they are unknown.
	RetainedBytes func() map[ident.AccountID]int64
	// FreeBytesByBox returns the free space of all boxes, like [raftnode.Node.FreeBytesByBox]. If it is
	// nil, the free space is unknown.
	FreeBytesByBox func(context.Context) map[ident.BoxID]int64
	// QuotaSource reports the quotas of users and the boxes that have no space for a replica. If it is
	// nil, they are unknown.
	QuotaSource QuotaSource
	// LostFiles returns the files whose content is lost, like
	// [raftnode.Node.FilesWithMissingChunks]. If it is nil, they are unknown.
	LostFiles func(context.Context) map[ident.ShardID][]facts.LostFile
	// FileAuthors is [raftnode.Node.FileAuthors]. If it is nil, the authors are unknown.
	FileAuthors func(ident.ShardID) ([]ident.AccountID, bool)
	// Hardware describes the machine; see [ReadHardware]. If it is nil, the hardware is unknown.
	Hardware func() facts.Hardware
	// Release describes the software of this box. It may be nil.
	Release func() facts.Release
	// CardSettingsProblems returns the problems with the settings on the SD card. If it is nil, there are
	// none.
	CardSettingsProblems func() []facts.Translatable
	// RepairedStateFiles lists the state files that were corrupt and were repaired at startup.
	RepairedStateFiles []string
	Wifi               func() facts.Wifi // nil if the box has no Wi-Fi
	// PublicName describes the domain name under which the circle is reachable from the internet.
	// If the function is nil or returns nil, the circle has none.
	PublicName func() *facts.PublicName
	// Relays describes the rented relays that this box uses, including those that are down.
	Relays func() []facts.Relay
	// RemovalAndRejoinState reports whether this box was removed from the circle, which removed boxes ask to
	// rejoin, and whether two groups of houses each continued the circle without the other (a split
	// brain). If it is nil, none of that applies.
	RemovalAndRejoinState func() (*facts.Expulsion, []facts.RejoinRequest, *facts.SplitBrain)
	// SecretsExposed reports whether a box that has left the circle still knows the circle's
	// secrets. If it is nil, none does.
	SecretsExposed func() bool
	// Departure reports whether this box has split from the circle or was declared stolen. If it is
	// nil, the box is a member.
	Departure func() *facts.Departure
	// IssuedTickets returns the invitations for new boxes that this box issued. If it is nil, there are
	// none.
	IssuedTickets func() []pair.IssuedTicket
	// LANBoxes returns the boxes that this box reaches on its local network. If it is nil, there
	// are none.
	LANBoxes func() []ident.BoxID
	// UnlockRequests returns the locked boxes that wait for a keeper's approval. WasLocked reports
	// whether disk encryption protected a box when it last reported. Both may be nil.
	UnlockRequests func() []facts.UnlockRequest
	WasLocked      func(ident.BoxID) bool
	// UnprotectedBoxes provides [rules.Facts.UnprotectedBoxes]. It may be nil.
	UnprotectedBoxes func() []string
	// AddFacts adds what the features of the box know without asking other boxes. It may be nil.
	AddFacts func(*rules.Facts)
	// AddServiceFacts sets [rules.Facts.DownServices] and UnsavedServices. It may wait for other
	// boxes, and may be nil.
	AddServiceFacts func(context.Context, *rules.Facts)

	Now    func() time.Time // defaults to time.Now; its location is the time zone of reports
	Logger *slog.Logger     // nil disables logging

	// HistoryFile is the path at which the replication history is saved, so that it survives a
	// restart. If it is empty, the history is not saved.
	HistoryFile string

	// ReportMaxAge is how long a report is cached while nothing changes on this box. The default is
	// one second.
	ReportMaxAge time.Duration
	// OfflineEventDelay is how long a house must be offline before an event is logged. The default
	// is two minutes.
	OfflineEventDelay time.Duration
}

// Monitor collects facts about the circle and produces reports. It is safe for concurrent use.
type Monitor struct {
	cfg       Config
	startedAt time.Time
	joinTimes *joinTimes

	reportCache     reportCache
	lastPolledFacts atomic.Pointer[rules.Facts] // the facts that Run collected last
	cachedStatuses  atomic.Pointer[statusCache]
	lastFacts       atomic.Pointer[collectedFacts]

	historyMu          sync.Mutex // guards the fields below
	replicationHistory rules.History
	savedHistory       rules.History // the content of the history file
	historySavedAt     time.Time

	hardwareMu     sync.Mutex // guards lastHardware and hardwareReadAt
	lastHardware   facts.Hardware
	hardwareReadAt time.Time
}

var _ status.Reporter = (*Monitor)(nil)

// New returns a [Monitor] and loads the saved history. It fails if cfg.Box or cfg.RaftNode is
// unset.
func New(cfg Config) (*Monitor, error) {
	if cfg.RaftNode == nil || cfg.Box == "" {
		return nil, errors.New("status: incomplete config")
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	cfg.ReportMaxAge = cmp.Or(cfg.ReportMaxAge, time.Second)
	cfg.OfflineEventDelay = cmp.Or(cfg.OfflineEventDelay, 2*time.Minute)
	m := &Monitor{cfg: cfg, startedAt: cfg.Now(), reportCache: reportCache{lock: semaphore.NewWeighted(1), collectedFacts: &collectedFacts{}}}
	m.joinTimes = newJoinTimes(cfg.RaftNode)
	if cfg.HistoryFile != "" {
		var err error
		if m.replicationHistory, err = loadHistory(cfg.HistoryFile); err != nil {
			cfg.Logger.Warn("cannot load replication history, starting without it", "err", err)
		}
	}
	m.savedHistory, m.historySavedAt = m.replicationHistory, m.startedAt
	return m, nil
}

// ObserveFacts returns the facts about the circle's health. It reuses the facts that
// [Monitor.Run] collected last if they are younger than maxAge. Otherwise it collects new facts.
func (m *Monitor) ObserveFacts(ctx context.Context, maxAge time.Duration) (rules.Facts, error) {
	if f := m.lastPolledFacts.Load(); f != nil && m.cfg.Now().Sub(f.Now).Abs() < maxAge {
		return *f, nil
	}
	return m.collectFacts(ctx, min(10*maxAge, idleStatusMaxAge))
}

// collectFacts collects the facts from all sources. While the circle is idle, it reuses statuses of
// other boxes that are younger than maxAge.
func (m *Monitor) collectFacts(ctx context.Context, maxAge time.Duration) (f rules.Facts, err error) {
	f = rules.Facts{StartedAt: m.startedAt, LocalBoxID: m.cfg.Box, AnyBoxInternetReachable: true}
	err = m.cfg.RaftNode.ViewCircleState(func(v circlestate.View) (err error) {
		f.Circle, err = peekCircle(v)
		return err
	})
	if err != nil {
		return f, err
	}
	var queried bool
	if f.BoxStatuses, queried, err = m.boxStatuses(ctx, maxAge); err != nil {
		return f, fmt.Errorf("query status of the boxes: %w", err)
	}
	if m.cfg.FreeBytesByBox != nil && slices.ContainsFunc(f.BoxStatuses, hasPendingTransfers) {
		f.FreeBytesByBox = m.cfg.FreeBytesByBox(ctx)
	}
	if m.cfg.QuotaSource != nil {
		f.UserQuotas, f.CapacityShortages = m.cfg.QuotaSource.UserQuotas(), m.cfg.QuotaSource.CapacityShortfalls()
	}
	if m.cfg.LostFiles != nil {
		f.LostFiles = m.cfg.LostFiles(ctx)
	}
	f.FileAuthors = m.cfg.FileAuthors
	f.Now = m.cfg.Now()
	f.JoinTimes = m.joinTimes.update(f.Circle.Boxes, f.Now)
	f.Hardware = m.cachedHardware(f.Now)
	f.RepairedStateFiles = m.cfg.RepairedStateFiles
	f.Release = callIfSet(m.cfg.Release)
	f.CardSettingsProblems = callIfSet(m.cfg.CardSettingsProblems)
	f.Wifi = callIfSet(m.cfg.Wifi)
	f.PeerLinks = callIfSet(m.cfg.PeerLinks)
	if m.cfg.AnyBoxInternetReachable != nil {
		f.AnyBoxInternetReachable = m.cfg.AnyBoxInternetReachable()
	}
	if m.cfg.DHTStatus != nil {
		f.DHTAllowed, f.DHTInUse = m.cfg.DHTStatus()
	}
	f.RentedRelays = callIfSet(m.cfg.RentedRelays)
	if m.cfg.Reachability != nil && m.cfg.PeerReachability != nil {
		f.Reachability, f.InboundObstacles = m.cfg.Reachability(), map[ident.BoxID]addrbook.Obstacle{}
		for _, b := range f.Circle.Boxes {
			f.InboundObstacles[b.ID] = m.cfg.PeerReachability(b.ID).Obstacle
		}
	}
	f.PeerPort, f.Diagnoses = callIfSet(m.cfg.PeerPort), map[ident.BoxID]p2papi.Diagnosis{}
	for _, l := range f.PeerLinks {
		if l.State == p2papi.LinkDown && m.cfg.Diagnose != nil {
			f.Diagnoses[l.Box] = m.cfg.Diagnose(l.Box)
		}
	}
	f.PublicName = callIfSet(m.cfg.PublicName)
	f.Relays = callIfSet(m.cfg.Relays)
	if m.cfg.RemovalAndRejoinState != nil {
		f.Expulsion, f.RejoinRequests, f.SplitBrain = m.cfg.RemovalAndRejoinState()
	}
	if m.cfg.AddFacts != nil {
		m.cfg.AddFacts(&f)
	}
	f.SecretsExposed = callIfSet(m.cfg.SecretsExposed)
	f.Departure = callIfSet(m.cfg.Departure)
	f.IssuedTickets = callIfSet(m.cfg.IssuedTickets)
	f.LANBoxes = callIfSet(m.cfg.LANBoxes)
	f.UnlockRequests, f.UnprotectedBoxes = callIfSet(m.cfg.UnlockRequests), callIfSet(m.cfg.UnprotectedBoxes)
	f.Circle.StolenBoxes = slices.Clone(f.Circle.StolenBoxes)
	for i, theft := range f.Circle.StolenBoxes {
		f.Circle.StolenBoxes[i].WasLocked = m.cfg.WasLocked != nil && m.cfg.WasLocked(theft.Box)
	}
	if m.cfg.DiskSpace != nil {
		if f.DiskSpace, err = m.cfg.DiskSpace(); err != nil {
			m.cfg.Logger.Warn("cannot read free disk space", "err", err)
		}
	}
	if d := f.DiskSpace; d.IsFull() || d.Free < d.Total/10 {
		f.RetainedBytes = callIfSet(m.cfg.RetainedBytes)
	}
	f.ReplicationHistory = m.updateHistory(f, queried)
	m.lastFacts.Store(&collectedFacts{facts: f})
	return f, nil
}

// hasPendingTransfers reports whether a box lacks chunks, or has writes that other boxes lack.
func hasPendingTransfers(st raftnode.Status) bool {
	return slices.ContainsFunc(st.Shards, func(sh raftnode.ShardStatus) bool { return sh.HasMissingChunks || sh.JournaledWriteCount > 0 })
}

// callIfSet returns the result of an optional data source, or the zero value if source is nil.
func callIfSet[T any](source func() T) (value T) {
	if source != nil {
		value = source()
	}
	return value
}
