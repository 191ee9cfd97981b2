package disklock

import (
	"context"
	"errors"

	"redhen/appliance/system/disklock/datadir"
	"redhen/board/disk/fscrypt"
)

// ErrStillEncrypting means that some files of an encrypted box are not encrypted yet.
var ErrStillEncrypting = errors.New("box is still encrypting its files")

// KeyForDiskMove returns the disk key, with which a copy on another disk is encrypted too. The key is
// nil if the box has none. The error is [ErrStillEncrypting] if such a copy would hold plaintext.
func (m *Manager) KeyForDiskMove(ctx context.Context) (key *fscrypt.Key, err error) {
	err = m.runCommand(ctx, func() error {
		key = m.key
		stage, err := m.cfg.DataDir.Stage()
		if stage == datadir.Moving {
			return ErrStillEncrypting
		}
		return err
	})
	return key, err
}
