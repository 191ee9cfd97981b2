package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"redhen/appliance"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/gateway"
	"redhen/appliance/frontend/screen"
	"redhen/appliance/health/degraded"
	"redhen/appliance/health/systemlog"
	"redhen/appliance/i18n"
	"redhen/appliance/system/clocksync"
	"redhen/appliance/system/release"
	"redhen/appliance/system/update"
	"redhen/board"
	"redhen/board/clock"
	"redhen/board/container"
	"redhen/board/panel"
	"redhen/cmd/redhen/memtrim"
	"redhen/images/layout"
	"redhen/provision/p2p"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/statedir"
	"redhen/raftnode/storage/raftlog"
)

// runFlags holds the flags of "redhen run".
type runFlags struct {
	httpAddr, listenIP, logLevel     string
	httpsAddr                        string
	certCheckInterval                time.Duration
	behindProxy                      string
	fallbackIssuer                   string
	bootDir, containerRuntimeDir     string
	p2pPort                          int
	relays                           []string
	noLAN, exitWithParent            bool
	cleansUp, checksHosting          bool
	useScreenAndLED, manageWifi      bool
	enableUpdates, isSupervisedChild bool
	voterPromotionDelay              time.Duration
	absenceHour                      time.Duration
	alertDelay                       time.Duration
}

func (a *app) runCommand() *cobra.Command {
	var f runFlags
	cmd := &cobra.Command{
		Use: "run", Short: "Run a box", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.runBox(cmd.Context(), f) },
	}
	cmd.Flags().StringVar(&f.httpAddr, "http", defaultHTTPAddr(), `host:port of the web pages ("" = off)`)
	cmd.Flags().StringVar(&f.httpsAddr, "https", autoHTTPSFlagValue, `host:port for HTTPS visitors from the internet ("" = off; auto = ports 443 and 8443 if they are free and --http uses port 80)`)
	cmd.Flags().IntVar(&f.p2pPort, "p2p", appliance.DefaultP2PPort, "TCP and UDP port for the other boxes (0 = any free one)")
	cmd.Flags().StringVar(&f.bootDir, "boot", "", "mount point of the SD card's FAT partition, which holds the box's settings")
	cmd.Flags().BoolVar(&f.useScreenAndLED, "panel", false, "show the box's state on this machine's screen and LED, if it has them")
	cmd.Flags().BoolVar(&f.manageWifi, "wifi", false, "join the Wi-Fi networks named on the SD card; for machines without another Wi-Fi manager")
	cmd.Flags().BoolVar(&f.enableUpdates, "updates", false, "accept signed updates from the keeper and from other boxes, and roll back a failed update")
	cmd.Flags().BoolVar(&f.isSupervisedChild, "started", false, "this process was started by the update supervisor")
	cmd.Flags().StringVar(&f.behindProxy, "behind-proxy", "auto", "yes if a proxy or a container's network hides visitors' addresses, so that nobody counts as being at home (auto = in redhen's container without host networking)")
	cmd.Flags().StringVar(&f.containerRuntimeDir, "container-runtime", "", "directory with crun and catatonit, with which the box runs hosted services; needs root")
	cmd.Flags().StringVar(&f.listenIP, "listen", "", "IP address on which to listen for other boxes (default all)")
	cmd.Flags().BoolVar(&f.noLAN, "no-lan", false, "do not use mDNS, port mapping or the public directories")
	cmd.Flags().StringSliceVar(&f.relays, "relay", nil, "relay to use, as NAME@ADDRESS:PORT printed by redhen relay; it is shared with the circle's other boxes")
	cmd.Flags().StringVar(&f.logLevel, "log", "info", "log level: debug, info, warn or error")
	cmd.Flags().DurationVar(&f.voterPromotionDelay, "promote-after", 0, "continuous contact required before two houses commit writes together (default 10m)")
	cmd.Flags().DurationVar(&f.absenceHour, "absence-hour", 0, "length of each of the 72 hours after which an offline box's copies are made elsewhere (default 1h)")
	cmd.Flags().DurationVar(&f.certCheckInterval, "renew-look", 0, "interval between certificate checks (default 10m)")
	cmd.Flags().DurationVar(&f.alertDelay, "alarm-hour", 0, "how long a critical fault must last before an alert is sent (default 1h)")
	cmd.Flags().StringVar(&f.fallbackIssuer, "demo-issuer", "", "OpenID Connect issuer while the circle has no web address")
	cmd.Flags().BoolVar(&f.exitWithParent, "with-parent", false, "exit when standard input is closed")
	cmd.Flags().BoolVar(&f.cleansUp, "clean-up", false, "run no box, and remove the containers and firewall rules that a crashed box has left")
	cmd.Flags().BoolVar(&f.checksHosting, "check-hosting-support", false, "run no box, and succeed; a release that must not run as root on an installed box lacks this flag")
	cmd.Flags().MarkHidden("promote-after") // MarkHidden cannot fail, because these flags are defined above
	cmd.Flags().MarkHidden("absence-hour")
	cmd.Flags().MarkHidden("clean-up")
	cmd.Flags().MarkHidden("check-hosting-support")
	cmd.Flags().MarkHidden("with-parent")
	cmd.Flags().MarkHidden("demo-issuer")
	cmd.Flags().MarkHidden("started")
	cmd.Flags().MarkHidden("renew-look")
	cmd.Flags().MarkHidden("alarm-hour")
	return cmd
}

// defaultHTTPAddr returns port 80 for root, who may bind it, and port 8080 for other users.
func defaultHTTPAddr() string {
	if os.Geteuid() == 0 {
		return ":80"
	}
	return ":8080"
}

// autoHTTPSFlagValue is the flag value that makes the box listen on port 443 if it can.
const autoHTTPSFlagValue = "auto"

// publicHTTPSAddr returns the address of the HTTPS listener for visitors from the internet. If
// optional is true, the box runs even if it cannot listen there.
func (f runFlags) publicHTTPSAddr() (addr string, optional bool) {
	if f.httpsAddr != autoHTTPSFlagValue {
		return f.httpsAddr, false
	}
	if host, port, err := net.SplitHostPort(f.httpAddr); err == nil && port == "80" {
		return net.JoinHostPort(host, "443"), true
	}
	return "", false
}

func (f runFlags) config(dir string, logOutput io.Writer) (appliance.Config, error) {
	cfg := appliance.Config{StateDir: dir, HTTPAddr: f.httpAddr, CertCheckInterval: f.certCheckInterval, P2PPort: f.p2pPort, BootDir: f.bootDir, EnableMDNSAndPortMapping: !f.noLAN, SecondVoterDelay: f.voterPromotionDelay, AbsenceHour: f.absenceHour, AlertHour: f.alertDelay}
	cfg.HTTPSAddr, cfg.IsHTTPSOptional = f.publicHTTPSAddr()
	cfg.FallbackIssuer, cfg.ContainerRuntimeDir = f.fallbackIssuer, f.containerRuntimeDir
	cfg.ReserveMemory = memtrim.ReserveMemory
	if runtime.GOOS != "linux" && (f.manageWifi || f.useScreenAndLED || f.enableUpdates) {
		return cfg, &usageError{errors.New("--wifi, --panel and --updates work only on Linux")}
	}
	var err error
	if cfg.IsBehindProxy, err = isBehindProxy(f.behindProxy, os.Getenv("REDHEN_CONTAINER") != "", os.DirFS("/")); err != nil {
		return cfg, err
	}
	var level slog.Level
	if err := level.UnmarshalText([]byte(f.logLevel)); err != nil {
		return cfg, &usageError{fmt.Errorf("--log %q: must be debug, info, warn or error", f.logLevel)}
	}
	cfg.SystemLog = new(systemlog.Recorder)
	cfg.Logger = slog.New(slog.NewTextHandler(io.MultiWriter(cfg.SystemLog, logOutput), &slog.HandlerOptions{Level: level}))
	if f.listenIP != "" {
		ip, err := netip.ParseAddr(f.listenIP)
		if err != nil {
			return cfg, &usageError{fmt.Errorf("--listen %q: must be an IP address", f.listenIP)}
		}
		cfg.P2PListenIP = ip
	}
	for _, text := range f.relays {
		r, err := addrbook.ParseRentedRelay(text)
		if err != nil {
			return cfg, &usageError{fmt.Errorf("--relay: %w", err)}
		}
		cfg.RentedRelays = append(cfg.RentedRelays, r)
	}
	if f.p2pPort < 0 || f.p2pPort > 65535 {
		return cfg, &usageError{fmt.Errorf("--p2p %d: invalid port", f.p2pPort)}
	}
	err = configureHosting(&cfg)
	return cfg, err
}

func (a *app) runBox(ctx context.Context, f runFlags) error {
	if f.checksHosting {
		return nil
	}
	if f.cleansUp {
		return container.CleanUp()
	}
	cfg, err := f.config(a.stateDir, a.stderr)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if f.exitWithParent {
		go func() { // this goroutine ends when stdin is closed or the process exits
			io.Copy(io.Discard, a.stdin)
			cancel()
		}()
	}
	if f.enableUpdates {
		if cfg.UpdateConfig = a.selfUpdateConfig(cfg.Logger); cfg.UpdateConfig != nil && !f.isSupervisedChild {
			return a.runSupervisor(ctx, cfg.UpdateConfig.RunningRelease.ReleaseNumber, cfg.Logger)
		}
	} else if cfg.UpdateConfig = a.slotUpdateConfig(); cfg.UpdateConfig != nil && !board.Read(os.DirFS("/")).RTC.KeepsTimeWhileOff(time.Now()) {
		cfg.ClockSync = &clocksync.Clock{SetTime: clock.Set}
	}
	if a.isImageBox() {
		cfg.SetClock = setImageClock
		cfg.FindingsPath = layout.FindingsPath
	}
	cfg.WipeFreeSpace = a.isImageBox()
	if f.manageWifi {
		cfg.WifiHardware = newWifiHardware(cfg.Logger)
	}
	if f.useScreenAndLED {
		var release func()
		cfg.ScreenAndLight, release = openScreenAndLED(cfg.Logger)
		defer release()
	}
	memtrim.SetMemoryLimit()
	go memtrim.RunTrimmer(ctx)
	return a.serveUntilPowerAction(ctx, cfg, f)
}

// serve runs the box in this process. It prints a startup message when the box first starts. It
// prints the message again after each restart that changes whether or why the box is degraded, that
// is, unable to run normally.
func (a *app) serve(ctx context.Context, cfg appliance.Config, f runFlags) error {
	var last *boxapi.BoxInfo
	err := appliance.Serve(ctx, cfg, func(info boxapi.BoxInfo) error {
		if last != nil && (a.jsonOutput || last.DegradedReason.Code == info.DegradedReason.Code) {
			return nil
		}
		last = &info
		return a.printResult(info, func(w io.Writer) { a.printStartMessage(w, info, cfg.IsBehindProxy) })
	})
	if err != nil && (last == nil || !last.DegradedReason.IsZero()) && !errors.Is(err, update.ErrRestartRequired) {
		return explainStartError(err, f)
	}
	return restartIfUpdated(err, cfg.UpdateConfig)
}

// openScreenAndLED takes over this machine's screen and activity LED. The returned function releases them.
func openScreenAndLED(log *slog.Logger) (p screen.Panel, release func()) {
	led := panel.FindActivityLED(panel.WritableDir("/sys/class/leds"))
	frame, err := panel.OpenFramebuffer()
	switch {
	case err == nil:
		p.Screen = frame
	case !errors.Is(err, fs.ErrNotExist):
		log.Warn("cannot open screen", "err", err)
	}
	if led != nil {
		p.Light = led
	}
	return p, func() {
		if frame != nil {
			frame.Close()
		}
		if led != nil {
			led.Show(panel.LEDDefault) // ignore the error: either the LED worked before, or the box cannot control it
		}
	}
}

func (a *app) printStartMessage(w io.Writer, b boxapi.BoxInfo, isBehindProxy bool) {
	if b.WebAddress != "" {
		fmt.Fprintln(w, "Web interface:", localWebURL(b.WebAddress))
	}
	if !b.DegradedReason.IsZero() {
		fmt.Fprintln(w, api.DegradedError(b.DegradedReason))
		return
	}
	for _, p := range b.FirstBoot.SDCardProblems {
		fmt.Fprintln(w, "SD card:", p)
	}
	switch {
	case b.IsGift && b.ClaimCode != "":
		fmt.Fprintf(w, "This box is a gift and has not been claimed yet. Open its web page and enter the setup code %s.\n", b.ClaimCode)
	case b.IsGift:
		fmt.Fprintln(w, "This box is a gift and has not been claimed yet. Open its web page and enter the setup code from the gift sheet.")
	}
	if b.IsClaimed {
		fmt.Fprintf(w, "This is %s at %s, in the circle %s.\n", b.Name, b.HouseName, b.CircleName)
		return
	}
	if b.HasLeftCircle {
		fmt.Fprintf(w, "This box has left the circle %s. You can reset it on its web page. After 15 minutes, or from another network, you need the setup code %s.\n", b.CircleName, b.ClaimCode)
		return
	}
	if b.Restore.CircleName != "" {
		fmt.Fprintln(w, b.Restore.Describe(i18n.English()))
		return
	}
	if b.HasPrintedClaimCode {
		fmt.Fprintln(w, "This box is applying the settings on its SD card. Check the progress with redhen status. Access requires the setup code that came with the box.")
		return
	}
	whenNeeded := "After 15 minutes, or from another network, you"
	if isBehindProxy {
		whenNeeded = "You"
	}
	fmt.Fprintf(w, "This box is not in a circle yet. Set it up on its web page. %s need the setup code %s.\n", whenNeeded, b.ClaimCode)
	fmt.Fprintf(w, "Or run redhen create or redhen join with --state %s\n", a.stateDir)
}

// localWebURL returns a URL for the web UI at addr that works on this machine.
func localWebURL(addr string) string {
	host, port, err := net.SplitHostPort(addr)
	if ip, parseErr := netip.ParseAddr(host); err == nil && (host == "" || parseErr == nil && ip.IsUnspecified()) {
		host = "localhost"
	}
	if strings.Contains(host, ":") && port == "80" {
		host = "[" + host + "]"
	}
	if port == "80" {
		return "http://" + host + "/"
	}
	return "http://" + net.JoinHostPort(host, port) + "/"
}

// explainStartError converts the error that kept a box from starting into a message for the user.
func explainStartError(err error, f runFlags) error {
	newError := func(code, format string, args ...any) error {
		return &api.Error{Code: code, Message: fmt.Sprintf(format, args...)}
	}
	switch {
	case errors.Is(err, release.ErrTooOld):
		return api.DegradedError(degraded.Reason{Code: degraded.CodeSoftwareTooOld})
	case errors.Is(err, statedir.ErrInUse):
		return newError("in-use", "A box is already running in this state directory. Nothing was changed. Use that box, or choose another directory with --state.")
	case errors.Is(err, p2p.ErrPortInUse):
		return newError("port-taken", "Port %d is in use. Nothing was changed. Stop the other program, or choose another port with --p2p.", f.p2pPort)
	case errors.Is(err, gateway.ErrListen):
		return newError("port-taken", "Cannot listen for visitors on %s: the address is in use, or permission was denied. Nothing was changed. Stop the other program, or choose another address with --https.", f.httpsAddr)
	case errors.Is(err, syscall.EADDRINUSE):
		return newError("port-taken", "The web interface's address %s is in use. Nothing was changed. Stop the other program, or choose another address with --http.", f.httpAddr)
	case errors.Is(err, syscall.EACCES) || errors.Is(err, syscall.EPERM):
		return newError("not-allowed", "Permission denied: %v. Nothing was changed. Use a state directory that you own, and a port above 1023 with --http.", err)
	case errors.Is(err, raftlog.ErrDamaged):
		return newError("damaged", "The box cannot start because its log is damaged: %v. Data in other houses is not affected. Keep this directory, and replace this box with a new one.", err)
	}
	return newError("no-start", "The box could not start: %v. Its data was not changed. Check the file or setting in the error, then try again.", err)
}
