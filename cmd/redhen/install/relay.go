package install

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"
)

// Paths of a relay installation, below [Config.InstallRootDir]. A relay uses the same binary and user as a
// box.
const (
	RelayUnitPath     = "/etc/systemd/system/redhen-relay.service"
	RelaySettingsPath = "/etc/default/redhen-relay"
	RelayStateDir     = "/var/lib/redhen-relay"
)

var (
	//go:embed files/redhen-relay.service
	relayUnitTemplate string
	//go:embed files/redhen-relay.default
	defaultRelaySettings string
)

// RelayOptions says which circles a relay serves and how much traffic it forwards.
type RelayOptions struct {
	AllowedCircles        []string // keys of the circles that may use the relay
	DailyLimitGBPerCircle int      // per circle; 0 keeps the existing setting
	MetricsAddr           string   // host:port; "" keeps the existing setting, by default off

	// Zone, Host and PublicIPs must be valid values of the relay's flags. An empty value keeps the
	// existing setting.
	Zone, Host, PublicIPs string

	// UsesInvitations permits a first installation without AllowedCircles.
	UsesInvitations bool

	// PrepareState, if not nil, is called with the state directory before anything is installed.
	// systemd gives the directory and its files to the relay's user when it starts the service.
	PrepareState func(dir string) error
}

// ErrNoAllowedCircles means that the options of a first installation would let no circle use the
// relay.
var ErrNoAllowedCircles = errors.New("the relay has no allowed circles")

// InstallRelay installs a relay on this machine, or reconfigures an existing one. Existing settings
// are preserved unless c or r overrides them. A box may be installed on the same machine, on
// another port.
func InstallRelay(ctx context.Context, c Config, r RelayOptions) error {
	if err := c.checkCanInstallRelay(); err != nil {
		return err
	}
	values, err := c.renderRelaySettings(r)
	if err != nil {
		return err
	}
	if r.PrepareState != nil {
		if err := r.PrepareState(c.rootedPath(RelayStateDir)); err != nil {
			return err
		}
	}
	if err := c.copyBinary(); err != nil {
		return err
	}
	for path, content := range map[string]string{
		RelayUnitPath: strings.ReplaceAll(relayUnitTemplate, "@PROGRAM@", BinaryPath), SysusersPath: sysusersConfig, RelaySettingsPath: values,
	} {
		if err := writeFileAtomic(c.rootedPath(path), strings.NewReader(content), 0o644); err != nil {
			return err
		}
	}
	if err := c.createUser(ctx); err != nil {
		return err
	}
	for _, args := range [][]string{{"daemon-reload"}, {"enable", "redhen-relay.service"}, {"restart", "redhen-relay.service"}} {
		if err := c.RunCommand(ctx, "systemctl", args...); err != nil {
			return err
		}
	}
	return nil
}

func (c *Config) checkCanInstallRelay() error {
	switch {
	case c.CallerUID != 0:
		return ErrNotRoot
	case !c.fileExists(systemdRuntimeDir):
		return ErrNoSystemd
	}
	return nil
}

// renderRelaySettings returns the content of the relay's settings file, with the given options
// applied.
func (c *Config) renderRelaySettings(r RelayOptions) (string, error) {
	existing, err := os.ReadFile(c.rootedPath(RelaySettingsPath))
	if errors.Is(err, fs.ErrNotExist) {
		if len(r.AllowedCircles) == 0 && !r.UsesInvitations {
			return "", ErrNoAllowedCircles
		}
		existing, err = []byte(defaultRelaySettings), nil
	}
	if err != nil {
		return "", fmt.Errorf("install: %w", err)
	}
	values := string(existing)
	for _, s := range []struct{ name, value string }{
		{"REDHEN_ALLOW", strings.Join(r.AllowedCircles, ",")}, {"REDHEN_P2P", strconv.Itoa(c.P2PPort)},
		{"REDHEN_DAILY_GB", strconv.Itoa(r.DailyLimitGBPerCircle)}, {"REDHEN_METRICS", r.MetricsAddr},
		{"REDHEN_ZONE", r.Zone}, {"REDHEN_HOST", r.Host}, {"REDHEN_PUBLIC_IP", r.PublicIPs},
	} {
		if s.value != "" && s.value != "0" {
			values = withSetting(values, s.name, s.value)
		}
	}
	return values, nil
}

// RelaySettings returns the variables in the settings file of the installed relay. The map is empty
// if the file cannot be read.
func RelaySettings(c Config) map[string]string {
	content, _ := os.ReadFile(c.rootedPath(RelaySettingsPath)) // InstallRelay reports the error
	settings := map[string]string{}
	for line := range strings.Lines(string(content)) {
		if name, value, ok := strings.Cut(line, "="); ok {
			settings[strings.TrimSpace(name)] = strings.Trim(value, " \t\r\n\"'")
		}
	}
	return settings
}

// UninstallRelay stops and removes the relay. It leaves the relay's key, so that a reinstalled
// relay has the same identity. The binary stays if a box uses it.
func UninstallRelay(ctx context.Context, c Config) error {
	switch {
	case c.CallerUID != 0:
		return ErrNotRoot
	case !c.fileExists(RelayUnitPath):
		return ErrNotInstalled
	}
	files := []string{RelayUnitPath, RelaySettingsPath}
	if !c.fileExists(SystemdUnitPath) && !c.fileExists(debianUnitPath) {
		files = append(files, SysusersPath, BinaryPath)
	}
	if err := c.removeService(ctx, "redhen-relay.service", files); err != nil {
		return err
	}
	c.printLine("Uninstalled the relay. Its key and its list of circles are still in %s, so the boxes will recognize it if you reinstall it.", RelayStateDir)
	return nil
}
