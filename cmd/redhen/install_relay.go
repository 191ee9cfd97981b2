package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"

	"redhen/appliance"
	"redhen/appliance/frontend/api"
	"redhen/appliance/public/relay"
	"redhen/appliance/public/relay/relayapi"
	"redhen/cmd/redhen/install"
)

// installRelay validates the flags as "redhen relay" does and installs the relay. Any flag may be
// omitted to keep its previous value.
func (a *app) installRelay(ctx context.Context, c install.Config, f relayFlags) error {
	wantsInvitation := f.usesInvitations()
	f.fillFromSettings(install.RelaySettings(c))
	cfg, join, err := f.parse("", a.stderr)
	if err != nil {
		return err
	}
	var setup relaySetup
	options := f.installOptions(cfg.Identity)
	options.PrepareState = func(dir string) (err error) {
		setup, err = prepareRelay(ctx, relay.Admin{StateDir: dir}, withDetectedAddrs(cfg), f.p2pPort, join, wantsInvitation)
		return explainRelayError(err)
	}
	if err := install.InstallRelay(ctx, c, options); err != nil {
		if _, isExplained := errors.AsType[*api.Error](err); isExplained {
			return err
		}
		return explainInstallError(err)
	}
	return a.printResult(setup, func(w io.Writer) {
		fmt.Fprintln(w, "The relay was started and will start at boot. journalctl -u redhen-relay shows its log.")
		if len(f.allowedCircles) > 0 {
			fmt.Fprintln(w, "The boxes of the allowed circles need the relay's name, which is in that log.")
		}
		setup.print(w)
	})
}

// fillFromSettings takes the omitted parts of the relay's identity from an earlier installation.
func (f *relayFlags) fillFromSettings(settings map[string]string) {
	f.zone, f.host = cmp.Or(f.zone, settings["REDHEN_ZONE"]), cmp.Or(f.host, settings["REDHEN_HOST"])
	if ips := settings["REDHEN_PUBLIC_IP"]; len(f.publicIPs) == 0 && ips != "" {
		f.publicIPs = strings.Split(ips, ",")
	}
	port, _ := strconv.Atoi(settings["REDHEN_P2P"])
	f.p2pPort = cmp.Or(f.p2pPort, port, appliance.DefaultP2PPort)
}

// installOptions returns the settings to store, given the result of f.identity.
func (f relayFlags) installOptions(id relay.Identity) install.RelayOptions {
	if f.host == "" {
		id.Host = "" // the default is not stored, so that it follows a corrected zone
	}
	return install.RelayOptions{
		AllowedCircles: f.allowedCircles, DailyLimitGBPerCircle: f.dailyLimitGB, MetricsAddr: f.metricsAddr,
		Zone: id.Zone, Host: id.Host, PublicIPs: joinAddrs(id.Addrs), UsesInvitations: f.usesInvitations(),
	}
}

// prepareRelay initializes a state directory. If wantsInvitation is set, it creates an invitation for
// a first relay that has neither circles nor open invitations.
func prepareRelay(ctx context.Context, admin relay.Admin, id relay.Identity, port int, join *relayapi.Invitation, wantsInvitation bool) (relaySetup, error) {
	if err := initRelayState(ctx, admin, id, port, join); err != nil {
		return relaySetup{}, err
	}
	listing, err := admin.List()
	if err != nil {
		return relaySetup{}, err
	}
	id.Zone = listing.Zone
	setup := newRelaySetup(id, port)
	if wantsInvitation && len(listing.Circles)+len(listing.Invitations) == 0 && len(listing.Relays) < relayapi.MaxRelays {
		setup.Invitation, err = createRelayInvitation(admin, relay.InviteOptions{})
	}
	return setup, err
}

// cloudInitFlags holds the flags of "redhen install --relay --cloud-init".
type cloudInitFlags struct {
	enabled              bool
	programURL, checksum string
}

// parse validates the flags. The default checksum is that of the program at ownPath.
func (c cloudInitFlags) parse(ownPath string) (install.CloudInit, error) {
	file := install.CloudInit{ProgramURL: strings.TrimSpace(c.programURL), SHA256: strings.ToLower(strings.TrimSpace(c.checksum))}
	if u, err := url.Parse(file.ProgramURL); err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" {
		return file, &usageError{errors.New("--cloud-init requires --program with the http or https URL of the redhen program")}
	}
	if c.checksum == "" && runtime.GOOS == "linux" {
		program, err := os.ReadFile(ownPath)
		file.SHA256 = fmt.Sprintf("%x", sha256.Sum256(program))
		return file, err
	}
	if sum, err := hex.DecodeString(file.SHA256); err != nil || len(sum) != sha256.Size {
		return file, &usageError{errors.New("--sha256 must be the 64-digit checksum of the Linux program at --program")}
	}
	return file, nil
}

// printCloudInit writes the file to standard output and the instructions to standard error.
func (a *app) printCloudInit(ctx context.Context, ownPath string, f relayFlags, cloud cloudInitFlags) error {
	f.p2pPort = cmp.Or(f.p2pPort, appliance.DefaultP2PPort)
	cfg, join, err := f.parse("", a.stderr)
	if err := cmp.Or(f.requireCircles(), err); err != nil {
		return err
	}
	file, err := cloud.parse(ownPath)
	if err != nil {
		return err
	}
	file.Flags = installFlags(f.installOptions(cfg.Identity), f.p2pPort)
	var setup relaySetup
	if join != nil {
		file.Flags = append(file.Flags, "--join="+join.Link())
		if cfg.Identity.Host != "" {
			cfg.Identity.Zone = "<the first relay's zone>"
		}
		setup = newRelaySetup(cfg.Identity, f.p2pPort)
		setup.Zone = "" // the link does not contain the zone
	} else if setup, file.StateFiles, err = seedRelay(ctx, cfg.Identity, f); err != nil {
		return explainRelayError(err)
	}
	if setup.CloudInit, err = file.Render(); err != nil {
		return err
	}
	return a.printResult(setup, func(w io.Writer) {
		fmt.Fprint(w, setup.CloudInit)
		fmt.Fprintf(a.stderr, "Give this file to the new server as its user data. It contains secrets, so delete it afterwards.\nThe server installs the program only if its SHA-256 is %s.\n", file.SHA256)
		setup.print(a.stderr)
	})
}

// installFlags returns the flags with which "redhen install --relay" stores the given settings.
func installFlags(o install.RelayOptions, p2pPort int) []string {
	return []string{
		"--invite-only", "--zone=" + o.Zone, "--host=" + o.Host, "--public-ip=" + o.PublicIPs, "--allow=" + strings.Join(o.AllowedCircles, ","),
		fmt.Sprint("--p2p=", p2pPort), fmt.Sprint("--daily-gb=", o.DailyLimitGBPerCircle), "--metrics=" + o.MetricsAddr,
	}
}

// seedRelay creates the key and the first invitation of a relay whose server does not exist yet.
func seedRelay(ctx context.Context, id relay.Identity, f relayFlags) (setup relaySetup, files map[string][]byte, err error) {
	dir, err := os.MkdirTemp("", "redhen-relay-")
	if err != nil {
		return setup, nil, err
	}
	defer os.RemoveAll(dir)
	if setup, err = prepareRelay(ctx, relay.Admin{StateDir: dir}, id, f.p2pPort, nil, true); err != nil {
		return setup, nil, err
	}
	files = map[string][]byte{}
	for _, name := range relay.SeedFiles() {
		if files[name], err = os.ReadFile(filepath.Join(dir, name)); err != nil {
			return setup, nil, err
		}
	}
	return setup, files, nil
}
