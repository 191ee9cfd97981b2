// Package raftnodetest runs a whole circle of Nodes in one process, on an
// in-memory network and on disks that are simulated (Disk): boxes that are added,
// crash, lose their power, restart, burn, and are cut off from each other.
package raftnodetest

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/statedir"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/raftnodetest/seeded"
)

// Config says how the boxes of a circle run.
type Config struct {
	Seed                 uint64
	SecondVoterDelay     time.Duration // 0: one second
	RetainedLogEntries   uint64        // see raftnode.Config
	CompactionThreshold  uint64
	GCInterval           time.Duration
	GCGracePeriod        time.Duration
	EndedSpaceRetention  time.Duration
	KeeperReserveDivisor int64
	NoticeHourLength     time.Duration
	Logger               *slog.Logger // nil: none

	// Dir is where the boxes' folders are; empty: a folder of the test. With UseRealDisk they hold
	// everything, on the real disk: the boxes then may be stopped, but not lose their power.
	Dir         string
	UseRealDisk bool
}

// Circle is several boxes in one process.
type Circle struct {
	T    testing.TB
	Mesh *transport.MemNetwork
	Logs *LogRecorder // what the boxes logged
	cfg  Config
	dir  string

	mu       sync.Mutex
	boxes    map[string]*Box
	boxNames []string
}

// New makes a circle without boxes. It ends with the test.
func New(t testing.TB, cfg Config) *Circle {
	if cfg.SecondVoterDelay == 0 {
		cfg.SecondVoterDelay = time.Second
	}
	c := &Circle{T: t, Mesh: transport.NewMemNetwork(cfg.Seed), Logs: &LogRecorder{}, cfg: cfg, dir: t.TempDir(), boxes: map[string]*Box{}}
	if cfg.Dir != "" {
		c.dir = cfg.Dir
	}
	t.Cleanup(func() {
		c.Close()
		if seeded.Deterministic {
			t.Logf("network trace %016x", c.Mesh.TraceHash()) // equal in all runs of a seed
		}
	})
	return c
}

// Close stops every box.
func (c *Circle) Close() {
	for _, b := range c.AllBoxes() {
		b.Crash()
		if strays := statedir.UnknownFiles(os.DirFS(b.dir)); len(strays) > 0 {
			c.T.Errorf("box %s has files of no kind that package statedir lists: %q", b.Name, strays)
		}
	}
	c.Mesh.Close()
}

// AllBoxes returns the boxes in the order in which they were added.
func (c *Circle) AllBoxes() []*Box {
	c.mu.Lock()
	defer c.mu.Unlock()
	list := make([]*Box, len(c.boxNames))
	for i, name := range c.boxNames {
		list[i] = c.boxes[name]
	}
	return list
}

// Box returns a box by its name.
func (c *Circle) Box(name string) *Box {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.boxes[name]
	if b == nil {
		c.T.Fatalf("no box %q", name)
	}
	return b
}

// deriveKey gives keys that follow from the seed and a name.
func (c *Circle) deriveKey(name string) ident.Key {
	seed := sha256.Sum256(fmt.Appendf(nil, "%d %s", c.cfg.Seed, name))
	k, err := ident.KeyFromSeed(seed[:])
	if err != nil {
		c.T.Fatal(err)
	}
	return k
}

// BoxName returns the name of a box; for one that is not of this circle its ID.
func (c *Circle) BoxName(id ident.BoxID) string {
	for _, b := range c.AllBoxes() {
		if b.Key.BoxID() == id {
			return b.Name
		}
	}
	return string(id)
}

// RunningBoxes returns the boxes that are up, in the order in which they were added.
func (c *Circle) RunningBoxes() []*Box {
	return slices.DeleteFunc(c.AllBoxes(), func(b *Box) bool { return b.Node == nil })
}

// AddBox starts a fresh box: the first one founds the circle, the others are
// admitted by the first one that is up.
func (c *Circle) AddBox(ctx context.Context, name, house string) (*Box, error) {
	inviter := c.anyRunningBox()
	b, err := c.StartBoxFromDisk(name, house)
	switch {
	case err != nil:
		return nil, err
	case inviter == nil:
		return b, b.createCircle(ctx)
	}
	return b, b.joinCircle(ctx, inviter)
}

// StartBoxFromDisk starts a box of a circle of the same seed with what is in its folder.
func (c *Circle) StartBoxFromDisk(name, house string) (*Box, error) {
	b := &Box{
		Name: name, House: house, circle: c, dir: filepath.Join(c.dir, name),
		Key: c.deriveKey("box " + name), KeeperKey: c.deriveKey("keeper " + name),
		Account: ident.AccountID(fmt.Sprintf("%016x", sha256.Sum256([]byte(name)))[:16]),
	}
	b.Disk = newDisk(c.cfg.Seed, name, b.dir)
	if err := b.Start(); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.boxes[name] = b
	c.boxNames = append(c.boxNames, name)
	return b, nil
}

// boxIDs lists all boxes, as a box remembers them beside its directory.
func (c *Circle) boxIDs() (ids []ident.BoxID) {
	for _, b := range c.AllBoxes() {
		ids = append(ids, b.Key.BoxID())
	}
	return ids
}

// anyRunningBox returns a box that is up, one that knows that it is in the circle if there is any: who was
// let in a moment ago does not know it yet.
func (c *Circle) anyRunningBox() *Box {
	up := c.RunningBoxes()
	i := slices.IndexFunc(up, func(b *Box) (member bool) {
		_ = b.Node.ViewCircleState(func(v circlestate.View) error { // without a circle it is no member
			member = v.Roster().IsActive(b.Key.BoxID())
			return nil
		})
		return member
	})
	if len(up) == 0 {
		return nil
	}
	return up[max(i, 0)]
}

func (c *Circle) houseID(name string) ident.HouseID {
	return ident.HouseID(fmt.Sprintf("%x", sha256.Sum256([]byte("house "+name)))[:16])
}

// Dir is the box's state directory.
func (b *Box) Dir() string { return b.dir }

func (b *Box) keeperAccount() circlestate.Account {
	return circlestate.Account{
		ID: b.Account, Name: "keeper-" + b.Name, KeeperKey: b.KeeperKey.Public(), SealedKey: []byte{1}, Password: []byte{1},
	}
}

func (b *Box) createCircle(ctx context.Context) error {
	change := roster.NewCreateCircle(roster.CreateCircleBody{
		CircleName: "Test Circle", Box: b.Key.BoxID(), BoxName: b.Name, House: b.circle.houseID(b.House), HouseName: b.House,
		Keeper: b.Account, KeeperKey: b.KeeperKey.Public(), Time: 1,
	}, b.Key)
	return b.Node.Bootstrap(ctx, circlestate.CreateCircle{Change: change, Account: b.keeperAccount()})
}

func (b *Box) joinCircle(ctx context.Context, inviter *Box) error {
	var circle ident.CircleID
	var boxes []ident.BoxID
	err := inviter.Node.ViewCircleState(func(v circlestate.View) error {
		circle = v.Roster().Circle()
		for _, m := range v.Roster().Members() {
			boxes = append(boxes, m.ID)
		}
		return nil
	})
	if err != nil {
		return err
	}
	change := roster.NewAdmit(roster.AdmitBody{
		Circle: circle, Inviter: inviter.Key.BoxID(), Box: b.Key.BoxID(), BoxName: b.Name,
		House: b.circle.houseID(b.House), HouseName: b.House, Keeper: b.Account, KeeperKey: b.KeeperKey.Public(), Time: 1,
	}, inviter.Key, b.Key)
	acc := b.keeperAccount()
	out, err := inviter.Node.ProposeCommand(ctx, circlestate.Command{AdmitBox: &circlestate.AdmitBox{Change: change, Account: &acc, SupportedLevel: 2}})
	if err != nil {
		return err
	}
	if out.Code != circlestate.Done {
		return fmt.Errorf("admit %s: %s", b.Name, out.Code)
	}
	return b.Node.Join(ctx, out.Replica, boxes)
}

// DeclareLost has the keepers of the other boxes that are up declare a box gone.
func (c *Circle) DeclareLost(ctx context.Context, name string, replacement ident.BoxID) error {
	up := slices.DeleteFunc(c.RunningBoxes(), func(b *Box) bool { return b.Name == name })
	if len(up) == 0 {
		return errors.New("no other box is up")
	}
	at := up[0]
	var body roster.RemoveBody
	err := at.Node.ViewCircleState(func(v circlestate.View) error {
		box, _ := v.Roster().Box(c.Box(name).Key.BoxID())
		body = roster.RemoveBody{Circle: v.Roster().Circle(), Box: box.ID, Rev: box.Rev, Replacement: replacement, Time: 2}
		return nil
	})
	if err != nil {
		return err
	}
	for _, b := range up {
		if b.Key.BoxID() == replacement {
			continue
		}
		change := roster.NewDeclareLost(body, b.KeeperKey)
		out, err := at.Node.ProposeCommand(ctx, circlestate.Command{SignPetition: &circlestate.SignPetition{Change: change}})
		if err != nil {
			return err
		}
		if out.Code == circlestate.Done {
			return nil
		}
	}
	return errors.New("too few keepers to declare the box gone")
}

// Retire takes the box out of the circle by its own signature, as package circle does: what
// waits goes to other houses, its copies and votes move there, and then it leaves.
func (b *Box) Retire(ctx context.Context) error {
	if err := b.waitUntilDrained(ctx, false); err != nil {
		return err
	}
	if err := b.UpdateSettings(ctx, func(s *circlestate.BoxSettings) { s.Retiring = true }); err != nil {
		return err
	}
	if err := b.waitUntilDrained(ctx, true); err != nil {
		return err
	}
	var body roster.RetireBody
	err := b.Node.ViewCircleState(func(v circlestate.View) error {
		me, _ := v.Roster().Box(b.Key.BoxID())
		body = roster.RetireBody{Circle: v.Roster().Circle(), Box: me.ID, Rev: me.Rev, Time: 5}
		return nil
	})
	if err != nil {
		return err
	}
	change := circlestate.RosterChange{Change: roster.NewRetire(body, b.Key)}
	out, err := b.Node.ProposeCommand(ctx, circlestate.Command{RosterChange: &change})
	if err == nil && out.Code != circlestate.Done {
		err = fmt.Errorf("retire %s: %s", b.Name, out.Code)
	}
	return err
}

// waitUntilDrained waits until nothing waits at the box for other houses; with all, until it has neither a
// space nor a vote.
func (b *Box) waitUntilDrained(ctx context.Context, all bool) error {
	for {
		st, err := b.Node.Status(ctx)
		if err != nil {
			return err
		}
		busy := slices.ContainsFunc(st.Shards, func(sh raftnode.ShardStatus) bool {
			return sh.PendingWrites > 0 || all && (sh.Shard != ident.CircleShard && sh.Replica != 0 || b.isVoter(sh))
		})
		if !busy {
			return nil
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return fmt.Errorf("%s retires: %w", b.Name, ctx.Err())
		}
	}
}

func (b *Box) isVoter(sh raftnode.ShardStatus) bool {
	return slices.ContainsFunc(sh.Members, func(m raftnode.MemberStatus) bool { return m.Voter && m.Box == b.Key.BoxID() })
}

// TakeOver has a box go on without those that are down, as its keeper says.
func (c *Circle) TakeOver(ctx context.Context, name string) error {
	b := c.Box(name)
	var lost []ident.BoxID
	for _, o := range c.AllBoxes() {
		if o.Node == nil {
			lost = append(lost, o.Key.BoxID())
		}
	}
	return b.TakeOver(ctx, lost...)
}

// TakeOver has the box go on without others, as its keeper says.
func (b *Box) TakeOver(ctx context.Context, lost ...ident.BoxID) error {
	return b.Node.TakeOver(ctx, lost, b.SignTakeover(lost...))
}

// SignTakeover signs that the box goes on without others, with its keeper's key.
func (b *Box) SignTakeover(lost ...ident.BoxID) func(circlestate.View) (roster.Change, error) {
	return func(v circlestate.View) (roster.Change, error) {
		r := v.Roster()
		body := roster.TakeoverBody{Circle: r.Circle(), Box: b.Key.BoxID(), Era: r.Era() + 1, Head: r.Head(), Time: 3}
		for _, m := range r.Members() {
			if slices.Contains(lost, m.ID) {
				body.LostBoxes = append(body.LostBoxes, roster.BoxRevision{Box: m.ID, Rev: m.Rev})
			}
		}
		return roster.NewTakeover(body, b.Key, b.KeeperKey), nil
	}
}

// Rejoin lets a box come back that the others went on without: one that was given up is
// admitted again, and any gets its new place in the circle.
func (c *Circle) Rejoin(ctx context.Context, name string) error {
	id, boxes, err := c.Readmit(ctx, name)
	if err != nil {
		return err
	}
	err = c.Box(name).Node.Rejoin(ctx, id, boxes)
	if errors.Is(err, raftnode.ErrNoCircle) { // its disk was lost
		err = c.Box(name).Node.Join(ctx, id, boxes)
	}
	return err
}

// MergeInto lets a box that went on without the others come back to them, who went on
// without it: it leaves its branch of the circle for theirs.
func (c *Circle) MergeInto(ctx context.Context, name string) error {
	id, boxes, err := c.Readmit(ctx, name)
	if err != nil {
		return err
	}
	b := c.Box(name)
	if err := b.Node.MergeInto(ctx, id, boxes); err != nil {
		return err
	}
	<-b.exited
	b.Stop()
	return b.Start()
}

// Readmit is where the others have a box: it is admitted again if they gave it up.
func (c *Circle) Readmit(ctx context.Context, name string) (ident.ReplicaID, []ident.BoxID, error) {
	b := c.Box(name)
	others := slices.DeleteFunc(c.RunningBoxes(), func(o *Box) bool { return o == b })
	if len(others) == 0 {
		return 0, nil, ErrBoxDown
	}
	at := others[0]
	var circle ident.CircleID
	var box roster.Box
	var active bool
	var boxes []ident.BoxID
	replica := ident.ReplicaID(0)
	err := at.Node.ViewCircleState(func(v circlestate.View) error {
		circle = v.Roster().Circle()
		box, _ = v.Roster().Box(b.Key.BoxID())
		active = v.Roster().IsActive(box.ID)
		for _, m := range v.Roster().Members() {
			boxes = append(boxes, m.ID)
		}
		p, _ := v.Placement(ident.CircleShard)
		for _, r := range p.Replicas {
			if r.Box == box.ID {
				replica = r.ID
			}
		}
		return nil
	})
	if err != nil || active {
		return replica, boxes, err
	}
	change := roster.NewAdmit(roster.AdmitBody{
		Circle: circle, Inviter: at.Key.BoxID(), Box: box.ID, Rev: box.Rev, BoxName: box.Name,
		House: box.House, Keeper: box.Keeper, KeeperKey: box.KeeperKey, Time: 4,
	}, at.Key, b.Key)
	out, err := at.Node.ProposeCommand(ctx, circlestate.Command{AdmitBox: &circlestate.AdmitBox{Change: change, SupportedLevel: 2}})
	if err == nil && out.Code != circlestate.Done {
		err = fmt.Errorf("admit %s again: %s", name, out.Code)
	}
	return out.Replica, boxes, err
}

// SpaceID is the number of the space of a name.
func SpaceID(name string) ident.ShardID {
	id := ident.ShardID(0x1000) + ident.ShardID(len(name))<<32
	for _, r := range name {
		id = id*31 + ident.ShardID(r)
	}
	return id
}

// CreateSpace makes a space of the usual number of copies that belongs to the box's keeper.
func (b *Box) CreateSpace(ctx context.Context, name string) (ident.ShardID, error) {
	return b.CreateSpaceWithCopies(ctx, name, 0)
}

// CreateSpaceWithCopies makes a space of a number of copies.
func (b *Box) CreateSpaceWithCopies(ctx context.Context, name string, copies int) (ident.ShardID, error) {
	id := SpaceID(name)
	first, err := b.Node.InitialReplicas(id, b.Account, copies)
	if err != nil {
		return 0, err
	}
	out, err := b.Node.ProposeCommand(ctx, circlestate.Command{CreateSpace: &circlestate.SpaceSpec{
		Space: circlestate.Space{ID: id, Name: name, Owner: b.Account, Copies: copies}, Replicas: first,
	}})
	if err == nil && out.Code != circlestate.Done {
		err = fmt.Errorf("create space: %s", out.Code)
	}
	return id, err
}
