package appliance

import (
	"path/filepath"

	"redhen/provision/atomicfile"
	"redhen/provision/statedir"
)

func isPublicDHTEnabled(dir string) bool {
	return atomicfile.ReadSwitch(filepath.Join(dir, statedir.PublicDHTSwitchFile))
}

// SetPublicDHTEnabled enables or disables the use of the public DHT for finding peers, and stores
// the setting.
func (a *Appliance) SetPublicDHTEnabled(on bool) error {
	if err := atomicfile.WriteSwitch(filepath.Join(a.cfg.Dir, statedir.PublicDHTSwitchFile), on); err != nil {
		return err
	}
	a.p2pHost.SetDHTFallback(on && a.cfg.EnableLAN) // as at startup, the DHT is used only if EnableLAN is set too
	return nil
}
