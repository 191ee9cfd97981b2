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

// Where a relay is, below Config.Root. Program and user are those of a box.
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

// RelayOptions says for whom a relay is installed, and how much it passes on.
type RelayOptions struct {
	AllowedCircles []string // keys of circles
	DailyLimitGB   int      // for each circle; 0 = as before, or no bound
	MetricsAddr    string   // host:port; "" = as before, or nowhere
}

// ErrNoAllowedCircles says that no circle was named, now or before.
var ErrNoAllowedCircles = errors.New("the relay is for no circle")

// InstallRelay makes this machine a relay, or changes one: settings that are there stay,
// but for those that are named. A box may be installed beside it, on another port.
func InstallRelay(ctx context.Context, c Config, r RelayOptions) error {
	if err := c.checkCanInstallRelay(); err != nil {
		return err
	}
	values, err := c.renderRelaySettings(r)
	if err != nil {
		return err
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
	c.printLine("The relay runs, and starts with the machine. journalctl -u redhen-relay tells its name, which the boxes need.")
	return nil
}

func (c *Config) checkCanInstallRelay() error {
	switch {
	case c.UID != 0:
		return ErrNotRoot
	case !c.fileExists(systemdRuntimeDir):
		return ErrNoSystemd
	}
	return nil
}

// renderRelaySettings returns the settings file.
func (c *Config) renderRelaySettings(r RelayOptions) (string, error) {
	existing, err := os.ReadFile(c.rootedPath(RelaySettingsPath))
	if errors.Is(err, fs.ErrNotExist) {
		existing, err = []byte(defaultRelaySettings), nil
	}
	if err != nil {
		return "", fmt.Errorf("install: %w", err)
	}
	values := string(existing)
	if len(r.AllowedCircles) > 0 {
		values = withSetting(values, "REDHEN_ALLOW", strings.Join(r.AllowedCircles, ","))
	}
	if strings.Contains("\n"+values, "\nREDHEN_ALLOW=\n") {
		return "", ErrNoAllowedCircles
	}
	if c.P2PPort != 0 {
		values = withSetting(values, "REDHEN_P2P", strconv.Itoa(c.P2PPort))
	}
	if r.DailyLimitGB != 0 {
		values = withSetting(values, "REDHEN_DAILY_GB", strconv.Itoa(r.DailyLimitGB))
	}
	if r.MetricsAddr != "" {
		values = withSetting(values, "REDHEN_METRICS", r.MetricsAddr)
	}
	return values, nil
}

// UninstallRelay stops the relay and takes it away, but for its key, so that it comes back
// under the same name. The program stays while a box uses it.
func UninstallRelay(ctx context.Context, c Config) error {
	switch {
	case c.UID != 0:
		return ErrNotRoot
	case !c.fileExists(RelayUnitPath):
		return ErrNotInstalled
	}
	if c.fileExists(systemdRuntimeDir) {
		if err := c.RunCommand(ctx, "systemctl", "disable", "--now", "redhen-relay.service"); err != nil {
			return err
		}
	}
	files := []string{RelayUnitPath, RelaySettingsPath}
	if !c.fileExists(UnitPath) && !c.fileExists(debianUnitPath) {
		files = append(files, SysusersPath, BinaryPath)
	}
	for _, p := range files {
		if err := os.Remove(c.rootedPath(p)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("uninstall: %w", err)
		}
	}
	if c.fileExists(systemdRuntimeDir) {
		if err := c.RunCommand(ctx, "systemctl", "daemon-reload"); err != nil {
			return err
		}
	}
	c.printLine("The relay is not installed any more. Its key is still in %s: install it again, and the boxes know it.", RelayStateDir)
	return nil
}
