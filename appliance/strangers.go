package appliance

import (
	"path/filepath"

	"redhen/provision/statedir"
)

func strangersAllowed(dir string) bool { return switchedOn(filepath.Join(dir, statedir.Strangers)) }

// SetStrangers switches the help of strangers on or off, for good.
func (a *Appliance) SetStrangers(on bool) error {
	if err := setSwitch(filepath.Join(a.cfg.Dir, statedir.Strangers), on); err != nil {
		return err
	}
	a.host.SetStrangers(on)
	return nil
}
