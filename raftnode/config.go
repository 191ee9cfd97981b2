package raftnode

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/replica/recovery"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/raftlog"
	"redhen/raftnode/storage/vfs"
)

// Config says what a Node stands on. All fields but the last group are needed.
type Config struct {
	Box    ident.BoxID
	Dir    string // state directory; shards/ and journal/ below it are the Node's
	Log    *raftlog.Log
	Chunks *chunk.Store
	Net    transport.Network
	Logger *slog.Logger

	FS    vfs.FS        // where the journals are; nil: the operating system's
	Known []ident.BoxID // boxes to ask when the directory here is damaged
	// Remains is what the box has of a circle, by recovery.RemainsIn and by all else that its caller knows.
	Remains recovery.Remains
	// Salvaged reads what can be read of a raft log that was damaged and set aside; see raftlog.Salvage. nil: nothing.
	Salvaged     func() (raftlog.Entries, error)
	Now          func() time.Time // with a monotonic reading, by which catalogs age; nil: time.Now
	Tick         time.Duration    // raft's tick; 0: 250 ms
	PromoteAfter time.Duration    // unbroken contact before one voter becomes two; 0: 10 minutes
	KeepEntries  uint64           // entries kept behind the durable state for boxes that lag; 0: 512
	CutEntries   uint64           // a shard's log is cut when so many more stand in it; 0: 2048
	ScrubEvery   time.Duration    // everything is read again so often; 0: 30 days
	SweepEvery   time.Duration    // garbage is looked for so often; 0: 6 hours
	GarbageAfter time.Duration    // running time for which nothing must need a chunk; 0: 7 days
	EndedFor     time.Duration    // running time after which an ended space is removed for good; 0: 30 days
	KeepersPart  int64            // one byte in so many of the disk is its keeper's alone; 0: none
	NoticeHour   time.Duration    // running time that counts as an hour of a refusal's notice; 0: an hour
	SieveFrom    int64            // names that a search reads before its space gets a file of them; 0: 30,000
}

// What stands for the zero values of Config.
const (
	DefaultTick         = 250 * time.Millisecond
	DefaultPromoteAfter = 10 * time.Minute
	DefaultKeepEntries  = 512
	DefaultCutEntries   = 2048
	DefaultEndedFor     = 30 * 24 * time.Hour
)

func (c *Config) validate() error {
	if c.Box.PublicKey() == nil {
		return fmt.Errorf("box %q: %w", c.Box, ident.ErrBadBoxID)
	}
	if c.Dir == "" || c.Log == nil || c.Chunks == nil || c.Net == nil || c.Logger == nil {
		return errors.New("raftnode: incomplete config")
	}
	if c.FS == nil {
		c.FS = vfs.OS{}
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Tick == 0 {
		c.Tick = DefaultTick
	}
	if c.PromoteAfter == 0 {
		c.PromoteAfter = DefaultPromoteAfter
	}
	c.KeepEntries = cmp.Or(c.KeepEntries, DefaultKeepEntries)
	c.EndedFor = cmp.Or(c.EndedFor, DefaultEndedFor)
	c.SieveFrom = cmp.Or(c.SieveFrom, 30_000)
	c.NoticeHour = cmp.Or(c.NoticeHour, time.Hour)
	c.CutEntries = cmp.Or(c.CutEntries, DefaultCutEntries)
	return nil
}
