// Package status answers "is everything safe?": it turns what boxes know of
// themselves into one report in the words of people, holds the one table of faults,
// keeps the diary, and gives figures to Prometheus.
package status

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/pair"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// Node is what status asks the box's node.
type Node interface {
	CircleStatus(ctx context.Context) ([]raftnode.Status, error)
	ViewCircleState(fn func(circlestate.View) error) error
	// ProposeCommand proposes a row of the diary.
	ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
}

var _ Node = (*raftnode.Node)(nil)

// Config is what a Watch looks at. Box and Node are needed.
type Config struct {
	Box  ident.BoxID
	Node Node
	// LocalStatus tells how this box is, without asking others; nil: they are asked at every look. (*raftnode.Node).Status fits.
	LocalStatus func(context.Context) (raftnode.Status, error)
	// Links tells how this box reaches the others; nil: by its beats alone. (*p2p.Host).Links fits.
	Links func() []p2p.Link
	// Activity is closed when anything happens at the node; nil: that may be at any time. (*raftnode.Node).Stirred fits.
	Activity func() <-chan struct{}
	// InternetReachable tells whether some box of the circle can be reached from the internet; nil: yes.
	InternetReachable func() bool
	// DHTStatus tells whether strangers may help boxes to find each other, and whether they do
	// now; Relays the rented ones through which this box is reached; nil: no.
	DHTStatus func() (on, used bool)
	Relays    func() []addrbook.RentedRelay
	// Reachability and Reach tell what keeps this box and others from being called from the
	// internet; nil: not known. (*p2p.Host).Outlook and ReachabilityOf fit.
	Reachability     func() p2p.Reachability
	PeerReachability func(ident.BoxID) addrbook.ReachabilityReport
	// Disk tells the room of the state directory; nil: not known. See ReadDiskSpace.
	Disk func() (DiskSpace, error)
	// FreeBytes tells the room of all boxes; nil: not known. (*raftnode.Node).Free fits.
	FreeBytes func(context.Context) map[ident.BoxID]int64
	// Quotas tells the room of people, and where copies find none; nil: not known.
	Quotas QuotaSource
	// LostFiles names the files whose bytes are lost; nil: not known. (*raftnode.Node).Broken fits.
	LostFiles func() map[ident.ShardID][]string
	// Hardware tells of the machine; nil: not known. See ReadHardware.
	Hardware func() Hardware
	// CardProblems tells what on the card with settings cannot be used; nil: nothing.
	CardProblems func() []Translatable
	// RepairedStateFiles are the small files that had gone bad, and were put right at the start.
	RepairedStateFiles []string
	Wifi               func() Wifi // nil: there is none
	// PublicName tells of the circle's public name, nil when it has none; nil: it has none.
	PublicName func() *PublicName
	// RejoinState tells whether this box was given up, which boxes that were ask to come home, and
	// whether another side went on alone, too; nil: none of it.
	RejoinState func() (*Expulsion, []RejoinRequest, *SplitBrain)
	// SecretsExposed tells whether a box that is out still knows the circle's secrets; nil: no.
	SecretsExposed func() bool
	// Departure tells whether this box has parted, or was called stolen; nil: it is in the circle.
	Departure func() *Departure
	// Tickets are the invites for boxes that were made here; nil: none.
	Tickets func() []pair.IssuedTicket
	// LANBoxes are the boxes that are reached on this box's own network; nil: none are.
	LANBoxes func() []ident.BoxID

	Now    func() time.Time // nil: time.Now; its location is that of the words
	Logger *slog.Logger     // nil: none

	// HistoryFile keeps how copies were, so that a box that was restarted knows it; empty: it forgets.
	HistoryFile string

	// ReportMaxAge is how old a report may be that is given out again; 0: one second.
	ReportMaxAge time.Duration
	// OfflineEventDelay is how long a house is silent before the diary says so; 0: two minutes.
	OfflineEventDelay time.Duration
}

// Monitor gives reports. It is safe for concurrent use.
type Monitor struct {
	cfg     Config
	started time.Time

	mu                sync.Mutex // guards what follows, and that one question is asked at a time
	cachedFacts       Facts
	cachedAt          time.Time
	cachedFingerprint string                      // changes of the circle that last knew of
	cachedReports     map[*i18n.Translator]Report // of last, in the languages that were asked for

	recordedFacts  atomic.Pointer[Facts] // what the recorder saw last
	cachedStatuses atomic.Pointer[statusCache]

	historyMu    sync.Mutex // guards what follows
	history      History
	savedHistory History // as the file has it
	savedAt      time.Time

	hardwareMu     sync.Mutex // guards hw and hardwareReadAt
	lastHardware   Hardware
	hardwareReadAt time.Time
}

// New returns a Watch.
func New(cfg Config) (*Monitor, error) {
	if cfg.Node == nil || cfg.Box == "" {
		return nil, errors.New("status: incomplete config")
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.ReportMaxAge == 0 {
		cfg.ReportMaxAge = time.Second
	}
	if cfg.OfflineEventDelay == 0 {
		cfg.OfflineEventDelay = 2 * time.Minute
	}
	m := &Monitor{cfg: cfg, started: cfg.Now()}
	if cfg.HistoryFile != "" {
		var err error
		if m.history, err = loadHistory(cfg.HistoryFile); err != nil {
			cfg.Logger.Warn("begin without it", "err", err)
		}
	}
	m.savedHistory, m.savedAt = m.history, m.started
	return m, nil
}

// Report asks all boxes in reach and says how the circle is, in the language of ctx. It
// fails on a box that is in no circle.
func (m *Monitor) Report(ctx context.Context) (Report, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	fingerprint := m.circleFingerprint()
	if now := m.cfg.Now(); m.cachedAt.IsZero() || fingerprint != m.cachedFingerprint || now.Sub(m.cachedAt).Abs() >= m.cfg.ReportMaxAge {
		f, err := m.collectFacts(ctx, 0)
		if err != nil {
			return Report{}, err
		}
		m.cachedFacts, m.cachedAt, m.cachedFingerprint, m.cachedReports = f, m.cfg.Now(), fingerprint, map[*i18n.Translator]Report{}
	}
	tr := i18n.FromContext(ctx)
	r, ok := m.cachedReports[tr]
	if !ok {
		f := m.cachedFacts
		f.Translator = tr
		r = BuildReport(f)
		m.cachedReports[tr] = r
	}
	return r, nil
}

// UnconfirmedNeighbours are the boxes that seem to stand in this house; see Facts.UnconfirmedNeighbours.
func (m *Monitor) UnconfirmedNeighbours(ctx context.Context) ([]BoxFacts, error) {
	if _, err := m.Report(ctx); err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.cachedFacts.UnconfirmedNeighbours(), nil
}

// circleFingerprint sums up who is in the circle, what the keeper of this box decided, and whom others refuse: a report from before a change is none any more.
func (m *Monitor) circleFingerprint() (sum string) {
	_ = m.cfg.Node.ViewCircleState(func(v circlestate.View) error { // without a circle, facts says so
		sum = fmt.Sprint(v.Roster().Len(), v.BoxSettings(m.cfg.Box), refusalsFingerprint(v))
		return nil
	})
	return sum
}

// collectFacts gathers them. What other boxes said less than so long ago will do, while nothing happens.
func (m *Monitor) collectFacts(ctx context.Context, maxAge time.Duration) (f Facts, err error) {
	f = Facts{Started: m.started, Self: m.cfg.Box, InternetReachable: true}
	err = m.cfg.Node.ViewCircleState(func(v circlestate.View) (err error) {
		f.Circle, err = ReadCircle(v)
		return err
	})
	if err != nil {
		return f, err
	}
	var queried bool
	if f.BoxStatuses, queried, err = m.boxStatuses(ctx, maxAge); err != nil {
		return f, fmt.Errorf("ask the boxes: %w", err)
	}
	if m.cfg.FreeBytes != nil && slices.ContainsFunc(f.BoxStatuses, hasPendingTransfers) {
		f.FreeBytes = m.cfg.FreeBytes(ctx)
	}
	if m.cfg.Quotas != nil {
		f.Allowances, f.Shortages = m.cfg.Quotas.UserQuotas(), m.cfg.Quotas.CapacityShortfalls()
	}
	if m.cfg.LostFiles != nil {
		f.LostFiles = m.cfg.LostFiles()
	}
	f.Now = m.cfg.Now()
	f.Hardware = m.cachedHardware(f.Now)
	f.RepairedStateFiles = m.cfg.RepairedStateFiles
	if m.cfg.CardProblems != nil {
		f.CardProblems = m.cfg.CardProblems()
	}
	if m.cfg.Wifi != nil {
		f.Wifi = m.cfg.Wifi()
	}
	if m.cfg.Links != nil {
		f.Links = m.cfg.Links()
	}
	if m.cfg.InternetReachable != nil {
		f.InternetReachable = m.cfg.InternetReachable()
	}
	if m.cfg.DHTStatus != nil {
		f.DHTAllowed, f.DHTInUse = m.cfg.DHTStatus()
	}
	if m.cfg.Relays != nil {
		f.Relays = m.cfg.Relays()
	}
	if m.cfg.Reachability != nil && m.cfg.PeerReachability != nil {
		f.Reachability, f.Obstacles = m.cfg.Reachability(), map[ident.BoxID]addrbook.Obstacle{}
		for _, b := range f.Circle.Boxes {
			f.Obstacles[b.ID] = m.cfg.PeerReachability(b.ID).Obstacle
		}
	}
	if m.cfg.PublicName != nil {
		f.PublicName = m.cfg.PublicName()
	}
	if m.cfg.RejoinState != nil {
		f.Expulsion, f.RejoinRequests, f.SplitBrain = m.cfg.RejoinState()
	}
	f.SecretsExposed = m.cfg.SecretsExposed != nil && m.cfg.SecretsExposed()
	if m.cfg.Departure != nil {
		f.Departure = m.cfg.Departure()
	}
	if m.cfg.Tickets != nil {
		f.Tickets = m.cfg.Tickets()
	}
	if m.cfg.LANBoxes != nil {
		f.LANBoxes = m.cfg.LANBoxes()
	}
	if m.cfg.Disk != nil {
		if f.Disk, err = m.cfg.Disk(); err != nil {
			m.cfg.Logger.Warn("room of the disk is not known", "err", err)
		}
	}
	f.History = m.updateHistory(f, queried)
	return f, nil
}

// historySaveInterval is how often it is stored how copies are; news are stored within historyChangeSaveDelay.
const (
	historySaveInterval    = time.Hour
	historyChangeSaveDelay = time.Minute
)

// updateHistory takes what was seen into the past, if the boxes were asked, and stores that now and then.
func (m *Monitor) updateHistory(f Facts, queried bool) History {
	m.historyMu.Lock()
	defer m.historyMu.Unlock()
	if queried {
		m.history = m.history.advance(f, newFactIndex(f))
	}
	if ago := f.Now.Sub(m.savedAt).Abs(); ago >= historySaveInterval || ago >= historyChangeSaveDelay && m.history.hasDifferentReplicas(m.savedHistory) {
		m.saveHistory(f.Now)
	}
	return m.history
}

// saveHistory stores the past. The caller holds historyMu.
func (m *Monitor) saveHistory(now time.Time) {
	if m.savedAt = now; m.cfg.HistoryFile == "" {
		return
	}
	if err := m.history.save(m.cfg.HistoryFile); err != nil {
		m.cfg.Logger.Warn("not stored", "err", err)
		return
	}
	m.savedHistory = m.history
}

// The room of a disk. Below DiskReserveBytes no files are taken any more, so that the box
// itself goes on; it counts as full a little before.
const (
	DiskReserveBytes = 64 << 20
	DiskFullBytes    = DiskReserveBytes + 16<<20
)

// ReadDiskSpace returns the room of the file system that holds dir.
func ReadDiskSpace(dir string) (DiskSpace, error) {
	var st syscall.Statfs_t
	if err := syscall.Statfs(dir, &st); err != nil {
		return DiskSpace{}, fmt.Errorf("room of %s: %w", dir, err)
	}
	size := int64(st.Bsize)
	return DiskSpace{Total: int64(st.Blocks) * size, Free: int64(st.Bavail) * size}, nil
}
