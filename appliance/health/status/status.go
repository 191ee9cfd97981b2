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
	Directory(fn func(circlestate.View) error) error
	// Command proposes a row of the diary.
	Command(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
}

var _ Node = (*raftnode.Node)(nil)

// Config is what a Watch looks at. Box and Node are needed.
type Config struct {
	Box  ident.BoxID
	Node Node
	// Own tells how this box is, without asking others; nil: they are asked at every look. (*raftnode.Node).Status fits.
	Own func(context.Context) (raftnode.Status, error)
	// Links tells how this box reaches the others; nil: by its beats alone. (*p2p.Host).Links fits.
	Links func() []p2p.Link
	// Stirred is closed when anything happens at the node; nil: that may be at any time. (*raftnode.Node).Stirred fits.
	Stirred func() <-chan struct{}
	// Outside tells whether some box of the circle can be reached from the internet; nil: yes.
	Outside func() bool
	// Strangers tells whether strangers may help boxes to find each other, and whether they do
	// now; Relays the rented ones through which this box is reached; nil: no.
	Strangers func() (on, used bool)
	Relays    func() []addrbook.Rented
	// Outlook and Reach tell what keeps this box and others from being called from the
	// internet; nil: not known. (*p2p.Host).Outlook and ReachOf fit.
	Outlook func() p2p.Outlook
	Reach   func(ident.BoxID) addrbook.Reach
	// Disk tells the room of the state directory; nil: not known. See DiskOf.
	Disk func() (Disk, error)
	// Free tells the room of all boxes; nil: not known. (*raftnode.Node).Free fits.
	Free func(context.Context) map[ident.BoxID]int64
	// Rooms tells the room of people, and where copies find none; nil: not known.
	Rooms Rooms
	// Broken names the files whose bytes are lost; nil: not known. (*raftnode.Node).Broken fits.
	Broken func() map[ident.ShardID][]string
	// Hardware tells of the machine; nil: not known. See ReadHardware.
	Hardware func() Hardware
	// CardProblems tells what on the card with settings cannot be used; nil: nothing.
	CardProblems func() []Sentence
	// MendedNotes are the small files that had gone bad, and were put right at the start.
	MendedNotes []string
	Wifi        func() Wifi // nil: there is none
	// Public tells of the circle's public name, nil when it has none; nil: it has none.
	Public func() *PublicName
	// Home tells whether this box was given up, which boxes that were ask to come home, and
	// whether another side went on alone, too; nil: none of it.
	Home func() (*Outcast, []Return, *Parted)
	// SecretsExposed tells whether a box that is out still knows the circle's secrets; nil: no.
	SecretsExposed func() bool
	// Out tells whether this box has parted, or was called stolen; nil: it is in the circle.
	Out func() *Out
	// Tickets are the invites for boxes that were made here; nil: none.
	Tickets func() []pair.Issued
	// Near are the boxes that are reached on this box's own network; nil: none are.
	Near func() []ident.BoxID

	Now    func() time.Time // nil: time.Now; its location is that of the words
	Logger *slog.Logger     // nil: none

	// File keeps how copies were, so that a box that was restarted knows it; empty: it forgets.
	File string

	// Fresh is how old a report may be that is given out again; 0: one second.
	Fresh time.Duration
	// AwayAfter is how long a house is silent before the diary says so; 0: two minutes.
	AwayAfter time.Duration
}

// Watch gives reports. It is safe for concurrent use.
type Watch struct {
	cfg     Config
	started time.Time

	mu   sync.Mutex // guards what follows, and that one question is asked at a time
	last Facts
	at   time.Time
	seen string                 // changes of the circle that last knew of
	told map[*i18n.Words]Report // of last, in the languages that were asked for

	recorded atomic.Pointer[Facts] // what the recorder saw last
	answers  atomic.Pointer[answers]

	pastMu sync.Mutex // guards what follows
	past   Past
	kept   Past // as the file has it
	keptAt time.Time

	hwMu sync.Mutex // guards hw and hwAt
	hw   Hardware
	hwAt time.Time
}

// New returns a Watch.
func New(cfg Config) (*Watch, error) {
	if cfg.Node == nil || cfg.Box == "" {
		return nil, errors.New("status: incomplete config")
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.Fresh == 0 {
		cfg.Fresh = time.Second
	}
	if cfg.AwayAfter == 0 {
		cfg.AwayAfter = 2 * time.Minute
	}
	w := &Watch{cfg: cfg, started: cfg.Now()}
	if cfg.File != "" {
		var err error
		if w.past, err = readPast(cfg.File); err != nil {
			cfg.Logger.Warn("begin without it", "err", err)
		}
	}
	w.kept, w.keptAt = w.past, w.started
	return w, nil
}

// Report asks all boxes in reach and says how the circle is, in the language of ctx. It
// fails on a box that is in no circle.
func (w *Watch) Report(ctx context.Context) (Report, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	changes := w.changes()
	if now := w.cfg.Now(); w.at.IsZero() || changes != w.seen || now.Sub(w.at).Abs() >= w.cfg.Fresh {
		f, err := w.facts(ctx, 0)
		if err != nil {
			return Report{}, err
		}
		w.last, w.at, w.seen, w.told = f, w.cfg.Now(), changes, map[*i18n.Words]Report{}
	}
	in := i18n.In(ctx)
	r, ok := w.told[in]
	if !ok {
		f := w.last
		f.Words = in
		r = Build(f)
		w.told[in] = r
	}
	return r, nil
}

// Neighbours are the boxes that seem to stand in this house; see Facts.Neighbours.
func (w *Watch) Neighbours(ctx context.Context) ([]BoxFacts, error) {
	if _, err := w.Report(ctx); err != nil {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.last.Neighbours(), nil
}

// changes sums up who is in the circle, what the keeper of this box decided, and whom others refuse: a report from before a change is none any more.
func (w *Watch) changes() (sum string) {
	_ = w.cfg.Node.Directory(func(v circlestate.View) error { // without a circle, facts says so
		sum = fmt.Sprint(v.Roster().Len(), v.BoxSettings(w.cfg.Box), refusalsOf(v))
		return nil
	})
	return sum
}

// facts gathers them. What other boxes said less than so long ago will do, while nothing happens.
func (w *Watch) facts(ctx context.Context, holds time.Duration) (f Facts, err error) {
	f = Facts{Started: w.started, Self: w.cfg.Box, Outside: true}
	err = w.cfg.Node.Directory(func(v circlestate.View) (err error) {
		f.Circle, err = ReadCircle(v)
		return err
	})
	if err != nil {
		return f, err
	}
	var asked bool
	if f.Boxes, asked, err = w.boxes(ctx, holds); err != nil {
		return f, fmt.Errorf("ask the boxes: %w", err)
	}
	if w.cfg.Free != nil && slices.ContainsFunc(f.Boxes, wantsRoom) {
		f.Free = w.cfg.Free(ctx)
	}
	if w.cfg.Rooms != nil {
		f.Allowances, f.Lacks = w.cfg.Rooms.Allowances(), w.cfg.Rooms.Lacks()
	}
	if w.cfg.Broken != nil {
		f.Broken = w.cfg.Broken()
	}
	f.Now = w.cfg.Now()
	f.Hardware = w.hardware(f.Now)
	f.MendedNotes = w.cfg.MendedNotes
	if w.cfg.CardProblems != nil {
		f.CardProblems = w.cfg.CardProblems()
	}
	if w.cfg.Wifi != nil {
		f.Wifi = w.cfg.Wifi()
	}
	if w.cfg.Links != nil {
		f.Links = w.cfg.Links()
	}
	if w.cfg.Outside != nil {
		f.Outside = w.cfg.Outside()
	}
	if w.cfg.Strangers != nil {
		f.StrangersOn, f.StrangersUsed = w.cfg.Strangers()
	}
	if w.cfg.Relays != nil {
		f.Relays = w.cfg.Relays()
	}
	if w.cfg.Outlook != nil && w.cfg.Reach != nil {
		f.Outlook, f.Walls = w.cfg.Outlook(), map[ident.BoxID]addrbook.Wall{}
		for _, b := range f.Circle.Boxes {
			f.Walls[b.ID] = w.cfg.Reach(b.ID).Wall
		}
	}
	if w.cfg.Public != nil {
		f.Public = w.cfg.Public()
	}
	if w.cfg.Home != nil {
		f.Outcast, f.Returns, f.Parted = w.cfg.Home()
	}
	f.SecretsExposed = w.cfg.SecretsExposed != nil && w.cfg.SecretsExposed()
	if w.cfg.Out != nil {
		f.Out = w.cfg.Out()
	}
	if w.cfg.Tickets != nil {
		f.Tickets = w.cfg.Tickets()
	}
	if w.cfg.Near != nil {
		f.Near = w.cfg.Near()
	}
	if w.cfg.Disk != nil {
		if f.Disk, err = w.cfg.Disk(); err != nil {
			w.cfg.Logger.Warn("room of the disk is not known", "err", err)
		}
	}
	f.Past = w.remember(f, asked)
	return f, nil
}

// keepEvery is how often it is stored how copies are; news are stored within newsEvery.
const (
	keepEvery = time.Hour
	newsEvery = time.Minute
)

// remember takes what was seen into the past, if the boxes were asked, and stores that now and then.
func (w *Watch) remember(f Facts, asked bool) Past {
	w.pastMu.Lock()
	defer w.pastMu.Unlock()
	if asked {
		w.past = w.past.after(f, newTally(f))
	}
	if ago := f.Now.Sub(w.keptAt).Abs(); ago >= keepEvery || ago >= newsEvery && w.past.news(w.kept) {
		w.keep(f.Now)
	}
	return w.past
}

// keep stores the past. The caller holds pastMu.
func (w *Watch) keep(now time.Time) {
	if w.keptAt = now; w.cfg.File == "" {
		return
	}
	if err := w.past.write(w.cfg.File); err != nil {
		w.cfg.Logger.Warn("not stored", "err", err)
		return
	}
	w.kept = w.past
}

// The room of a disk. Below ReserveBytes no files are taken any more, so that the box
// itself goes on; it counts as full a little before.
const (
	ReserveBytes = 64 << 20
	FullBytes    = ReserveBytes + 16<<20
)

// DiskOf returns the room of the file system that holds dir.
func DiskOf(dir string) (Disk, error) {
	var st syscall.Statfs_t
	if err := syscall.Statfs(dir, &st); err != nil {
		return Disk{}, fmt.Errorf("room of %s: %w", dir, err)
	}
	size := int64(st.Bsize)
	return Disk{Total: int64(st.Blocks) * size, Free: int64(st.Bavail) * size}, nil
}
