package core

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/screen"
	"redhen/appliance/health/alert"
	"redhen/appliance/health/systemlog"
	"redhen/appliance/system/clocksync"
	"redhen/appliance/system/power"
	"redhen/appliance/system/update"
	"redhen/appliance/system/wifisetup"
	"redhen/board/disk/fscrypt"
	"redhen/board/ifaddr"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/addrbook"
)

// DefaultP2PPort is the default port for traffic between boxes.
const DefaultP2PPort = 4717

// Config configures a box. StateDir is required. The zero value of any other field selects its default.
type Config struct {
	StateDir  string // state directory; the box stores all its data below it
	HTTPAddr  string // "host:port" of the web UI; "" disables it
	HTTPSAddr string // "host:port" for visitors from the internet; "" disables it
	// IsHTTPSOptional lets the box start even if it cannot listen on HTTPSAddr.
	IsHTTPSOptional          bool
	P2PPort                  int          // TCP and UDP port for other boxes; 0 means any free port
	P2PListenIP              netip.Addr   // the only IP address to listen on for other boxes; zero means all
	BootDir                  string       // mount point of the boot SD card's FAT partition; "" if there is none
	EnableMDNSAndPortMapping bool         // use mDNS for peers and names, and ask the router to forward a port
	Logger                   *slog.Logger // nil disables logging

	SystemLog *systemlog.Recorder // the log that the keeper can read; Logger should write to it; nil means an empty log
	Power     *power.Controller   // restarts or shuts down the box; nil means that the keeper can do neither

	RentedRelays []addrbook.RentedRelay // relays outside any circle through which this circle can be reached

	SecondVoterDelay   time.Duration // how long a box must stay in contact to become the second Raft voter; see [raftnode.Config]
	AbsenceHour        time.Duration // uptime that counts as one hour of a box's absence; see [raftnode.Config]
	EvictionNoticeHour time.Duration // uptime that counts as one hour of the notice period before a box removes a user's files; see [raftnode.Config]

	DegradedRetryDelay time.Duration // initial retry delay of a degraded box, growing to six times that; 0 means 5s

	CertCheckInterval time.Duration // time between certificate checks; 0 means 10 minutes

	AlertHour time.Duration // base unit of all delays before alerts are sent; see [alert.Config]

	WifiHardware       *wifisetup.Hardware // nil if the machine has no Wi-Fi or other software manages it
	ScreenAndLight     screen.Panel        // screen and status light; the caller must close them
	UpdateConfig       *update.Config      // where the box installs releases; nil disables updates
	ClockSync          *clocksync.Clock    // sets the time on a machine without a real-time clock; nil otherwise
	UpdateCanaryPeriod time.Duration       // how long a release must run well on a peer before this box installs it; 0 means [update.DefaultCanaryPeriod]

	// SetClock sets the system clock so that the time outlasts a power cut. It is nil unless the box
	// runs from an image, because the clock of any other machine belongs to its administrator.
	SetClock func(time.Time) error

	// IsBehindProxy means that a proxy or a container's network may replace the addresses of
	// visitors. No visitor then counts as being at home.
	IsBehindProxy bool

	// ContainerRuntimeDir is the directory of the programs that run containers. If it is empty, the
	// box stores hosted services but does not run them.
	ContainerRuntimeDir string
	// IsInstalled means that the box is the service that "redhen install" or the Debian package sets up.
	IsInstalled bool
	// BackupUser, if set, is the user as whom a box that runs as root accesses backup folders.
	BackupUser *LinuxUser
	// ReserveMemory, if set, is told how much memory hosted programs may use.
	ReserveMemory func(bytes int64)

	UpdatePollInterval time.Duration // time between checks of the peers' releases; 0 means 10 minutes

	InheritanceDelay time.Duration    // uptime between a fully signed claim that the keeper has died and the transfer to the heir; 0 means 30 days
	PasswordHashCost account.HashCost // hash cost of new passwords; zero suits a small board

	RaftLogSegmentBytes int64 // size of each file of the Raft log; 0 means [raftlog.DefaultSegmentBytes]

	// WipeFreeSpace makes the box overwrite all free space after it has encrypted its data. That fills
	// the file system of StateDir, so the box must be its only user.
	WipeFreeSpace bool

	// FindingsPath is the file to which the box writes its findings for the start report; "" means none.
	FindingsPath string

	// The following fields let tests replace what the machine normally provides.
	MachineFS         fs.FS                                               // /sys and /proc, rooted at /; nil means the real file system
	FreeSpace         func() (int64, error)                               // bytes available for chunks; nil measures the disk of Dir
	Fscrypt           fscrypt.Driver                                      // encrypts the data; nil means the kernel
	OverrideP2PConfig func(p2p.Config) p2p.Config                         // moves peer traffic to another network; nil means the real one
	ListenAPISocket   func(dir string) (net.Listener, error)              // opens the local API socket; nil means [api.Listen]
	ListenReason      func(dir string) (net.Listener, error)              // nil means [api.ListenDegradedReasonSocket]
	ListenHTTP        func(network, address string) (net.Listener, error) // opens the listener of the web UI; nil means net.Listen
	SendMail          alert.SendFunc                                      // nil means [mail.Send]
	FallbackIssuer    string                                              // the OpenID Connect issuer while the circle has no public name; "" means none
	RouterAddr        func(context.Context) (net.HardwareAddr, error)     // the hardware address of the default gateway; nil asks the kernel
}

// HostConfig returns the configuration of the p2p host. An isolated host does not look for peers.
func (c *Config) HostConfig(key ident.Key, isIsolated bool) p2p.Config {
	host := p2p.Config{Key: key, Port: c.P2PPort, ListenIP: c.P2PListenIP, Logger: c.Logger}
	if !isIsolated {
		host.AddrBookDir = c.StateDir
		host.EnableMDNS, host.EnablePortMapping = c.EnableMDNSAndPortMapping, c.EnableMDNSAndPortMapping
		host.Directories = LoadDirectoryOptions(c.StateDir, c.Logger)
		host.EnableDHTFallback = c.EnableMDNSAndPortMapping && IsPublicDHTEnabled(c.StateDir)
	}
	if c.OverrideP2PConfig != nil {
		return c.OverrideP2PConfig(host)
	}
	return host
}

// Validate checks the required fields and fills in the defaults.
func (c *Config) Validate() error {
	if c.StateDir == "" {
		return errors.New("a box needs a state directory")
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.FreeSpace == nil {
		dir := c.StateDir
		c.FreeSpace = func() (int64, error) { return freeChunkSpace(dir) }
	}
	if c.MachineFS == nil {
		c.MachineFS = os.DirFS("/")
	}
	if c.DegradedRetryDelay == 0 {
		c.DegradedRetryDelay = 5 * time.Second
	}
	if c.RouterAddr == nil {
		c.RouterAddr = ifaddr.RouterHardwareAddr
	}
	if c.ReserveMemory == nil {
		c.ReserveMemory = func(int64) {}
	}
	if c.ListenReason == nil {
		c.ListenReason = api.ListenDegradedReasonSocket
	}
	if c.ListenHTTP == nil {
		c.ListenHTTP = net.Listen
	}
	if c.ListenAPISocket == nil {
		c.ListenAPISocket = api.Listen
	}
	return nil
}

// BootsFromSDCard reports whether the box runs from an image. The disks of any other machine belong
// to its administrator.
func (c *Config) BootsFromSDCard() bool {
	_, ok := c.UpdateConfig.SDCardInstallTarget()
	return ok
}

// ServesHTTP reports whether the box serves pages and network protocols.
func (c *Config) ServesHTTP() bool { return c.HTTPAddr != "" }

// LinuxUser is a user of the box's operating system, with its group.
type LinuxUser struct{ UID, GID int }
