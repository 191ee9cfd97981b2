package circle

import (
	"cmp"
	"errors"
	"strconv"

	"redhen/appliance/i18n"
	"redhen/appliance/i18n/userinput"
	"redhen/provision/bootconfig"
	"redhen/provision/ident"
)

// The keeper's share is the percentage of a box's disk that other people's files cannot use.
const (
	MinKeeperShare   = bootconfig.MinKeeperShare // also the share of a box on which none was chosen
	MaxKeeperShare   = bootconfig.MaxKeeperShare
	DefaultGiftShare = 50
)

const gigabyte = userinput.Gigabyte

// ErrInvalidKeeperShare means that a keeper's share is not a percentage within the allowed range.
var ErrInvalidKeeperShare = i18n.Conflict("bad-reserve", "refusal.bad-reserve")

// Storage stores the keeper's share of this box's disk, and knows how much the circle stores.
// [*raftnode.Node] implements it.
type Storage interface {
	KeeperShare() int
	SetKeeperShare(percent int) error
	NewHouseLoad() int64
}

// ParseKeeperShare parses a percentage such as "50" or "50 %".
func ParseKeeperShare(s string) (percent int, err error) {
	percent, _ = userinput.IntegerInRange(s, MinKeeperShare, MaxKeeperShare, "%") // the result of a failure is out of range
	return percent, checkKeeperShare(percent)
}

func checkKeeperShare(percent int) error {
	if percent < MinKeeperShare || percent > MaxKeeperShare {
		return ErrInvalidKeeperShare
	}
	return nil
}

// KeeperShare returns the percentage of this box's disk that is reserved for its keeper.
func (c *Circle) KeeperShare() int {
	if c.cfg.Storage == nil {
		return MinKeeperShare
	}
	return max(MinKeeperShare, c.cfg.Storage.KeeperShare())
}

// SetKeeperShare reserves a percentage of this box's disk for the account by, which must be the
// keeper of this box. It removes no copy.
func (c *Circle) SetKeeperShare(by ident.AccountID, percent int) error {
	if !c.isKeeperOfThisBox(by) {
		return ErrNotKeeper
	}
	if err := checkKeeperShare(percent); err != nil {
		return err
	}
	return c.storeKeeperShare(percent)
}

func (c *Circle) storeKeeperShare(percent int) error {
	switch {
	case percent == c.KeeperShare():
		return nil
	case c.cfg.Storage == nil:
		return errors.ErrUnsupported
	}
	return c.cfg.Storage.SetKeeperShare(percent)
}

// reserveGiftShare stores the recipient's share if the card's settings s are those of a gift. It
// must run before the box receives any copy.
func (c *Circle) reserveGiftShare(s bootconfig.Settings) error {
	if s.ClaimCodeHash == "" && !s.ClaimBlocked {
		return nil
	}
	return c.storeKeeperShare(cmp.Or(s.GiftHints.KeeperShare, DefaultGiftShare))
}

// DiskAdvice says how large the disk of a new box should be. Sizes are in bytes.
type DiskAdvice struct {
	DiskBytes   int64 // a size that shops sell
	BackupBytes int64 // what the box would store for the circle today
}

// AdviseDisk returns the disk that a box in a new house needs if the given percentage of it is
// reserved for its keeper.
func (c *Circle) AdviseDisk(keeperShare int) (a DiskAdvice) {
	if c.cfg.Storage != nil {
		a.BackupBytes = c.cfg.Storage.NewHouseLoad()
	}
	a.DiskBytes = shopDiskSize(a.BackupBytes, keeperShare)
	return a
}

// shopDiskSize returns the smallest common size of a card or disk on which backups can grow by a
// quarter outside the keeper's share. It allows 2 GB for the system, and 8 % for the file system
// and for disks that are sold as 480 or 500 instead of 512 GB.
func shopDiskSize(backupBytes int64, keeperShare int) int64 {
	needed := float64(backupBytes)*1.25/(1-float64(keeperShare)/100)/0.92 + 2*gigabyte
	for _, gb := range []int64{32, 64, 128, 256, 512, 1000, 2000} {
		if needed <= float64(gb*gigabyte) {
			return gb * gigabyte
		}
	}
	const step = 4000 * gigabyte
	return (int64(needed)/step + 1) * step
}

// Describe returns the advice as a sentence.
func (a DiskAdvice) Describe(tr *i18n.Translator) string {
	key := "quota.disk"
	if a.BackupBytes < gigabyte {
		key = "quota.disk.small"
	}
	return tr.Translate(key, "disk", a.FormatDisk(), "backups", tr.FormatBytes(a.BackupBytes))
}

// FormatDisk returns the size of the disk as shops print it, such as "256 GB" or "2 TB".
func (a DiskAdvice) FormatDisk() string {
	if gb := a.DiskBytes / gigabyte; gb >= 1000 {
		return strconv.FormatInt(gb/1000, 10) + " TB"
	}
	return strconv.FormatInt(a.DiskBytes/gigabyte, 10) + " GB"
}
