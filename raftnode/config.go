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
	Box     ident.BoxID
	Dir     string // state directory; shards/ and journal/ below it are the Node's
	RaftLog *raftlog.Log
	Chunks  *chunk.Store
	Net     transport.Network
	Logger  *slog.Logger

	FS            vfs.FS        // where the journals are; nil: the operating system's
	FallbackPeers []ident.BoxID // boxes to ask when the directory here is damaged
	// CircleRemains is what the box has of a circle, by recovery.InspectStateDir and by all else that its caller knows.
	CircleRemains recovery.DiskState
	// SalvageLog reads what can be read of a raft log that was damaged and set aside; see raftlog.Salvage. nil: nothing.
	SalvageLog           func() (raftlog.EntriesByShard, error)
	Now                  func() time.Time // with a monotonic reading, by which catalogs age; nil: time.Now
	TickInterval         time.Duration    // raft's tick; 0: 250 ms
	SecondVoterDelay     time.Duration    // unbroken contact before one voter becomes two; 0: 10 minutes
	RetainedLogEntries   uint64           // entries kept behind the durable state for boxes that lag; 0: 512
	CompactionThreshold  uint64           // a shard's log is cut when so many more stand in it; 0: 2048
	ScrubInterval        time.Duration    // everything is read again so often; 0: 30 days
	GCInterval           time.Duration    // garbage is looked for so often; 0: 6 hours
	GCGracePeriod        time.Duration    // running time for which nothing must need a chunk; 0: 7 days
	EndedSpaceRetention  time.Duration    // running time after which an ended space is removed for good; 0: 30 days
	KeeperReserveDivisor int64            // one byte in so many of the disk is its keeper's alone; 0: none
	NoticeHourLength     time.Duration    // running time that counts as an hour of a refusal's notice; 0: an hour
	NameIndexThreshold   int64            // names that a search reads before its space gets a file of them; 0: 30,000
}

// What stands for the zero values of Config.
const (
	DefaultTickInterval        = 250 * time.Millisecond
	DefaultSecondVoterDelay    = 10 * time.Minute
	DefaultRetainedLogEntries  = 512
	DefaultCompactionThreshold = 2048
	DefaultEndedSpaceRetention = 30 * 24 * time.Hour
)

func (c *Config) validate() error {
	if c.Box.PublicKey() == nil {
		return fmt.Errorf("box %q: %w", c.Box, ident.ErrInvalidBoxID)
	}
	if c.Dir == "" || c.RaftLog == nil || c.Chunks == nil || c.Net == nil || c.Logger == nil {
		return errors.New("raftnode: incomplete config")
	}
	if c.FS == nil {
		c.FS = vfs.OS{}
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.TickInterval == 0 {
		c.TickInterval = DefaultTickInterval
	}
	if c.SecondVoterDelay == 0 {
		c.SecondVoterDelay = DefaultSecondVoterDelay
	}
	c.RetainedLogEntries = cmp.Or(c.RetainedLogEntries, DefaultRetainedLogEntries)
	c.EndedSpaceRetention = cmp.Or(c.EndedSpaceRetention, DefaultEndedSpaceRetention)
	c.NameIndexThreshold = cmp.Or(c.NameIndexThreshold, 30_000)
	c.NoticeHourLength = cmp.Or(c.NoticeHourLength, time.Hour)
	c.CompactionThreshold = cmp.Or(c.CompactionThreshold, DefaultCompactionThreshold)
	return nil
}
