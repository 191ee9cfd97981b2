//go:build night

package appliancetest_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"

	"redhen/appliance/appliancetest/corrupt"
	"redhen/appliance/system/disklock/datadir"
	"redhen/board/disk/fscrypt"
	"redhen/board/disk/fscrypt/fscrypttest"
)

// On an encrypted disk, a flipped bit garbles 16 bytes. The damage table still applies, except that
// the box cannot guess its key from two corrupt copies.
func TestDamage_EncryptedBoxMatchesDesignTable(t *testing.T) {
	design, err := os.ReadFile("../../raftnode/DESIGN.md")
	must(t, err)
	rows, err := corrupt.ParseDamageTable(string(design))
	must(t, err)
	one, three := prepareSavedDisks(t, 1), prepareSavedDisks(t, 3)
	for _, disks := range []*savedDisks{one, three} {
		d := datadir.New(datadir.Config{StateDir: filepath.Join(disks.dir, "oak"), Driver: fscrypttest.Fake{}})
		must(t, errors.Join(d.Encrypt(t.Context(), fscrypt.Key{1}, func(int) {}), d.Run(t.Context())))
	}
	for i, row := range rows {
		if !slices.Contains(row.Damages, corrupt.BitFlipped) {
			continue
		}
		if row.FileGroups[0].Name == "key + spare key" {
			row = rows[i+1]
		}
		row.Damages, row.FileGroups = []corrupt.Damage{corrupt.BitFlipped}, []corrupt.FileGroup{row.CombinedFileGroup()}
		for _, c := range damageCasesForRow(row, i) {
			t.Run(fmt.Sprintf("%s/%s", c.fileGroup.Name, c.situation), func(t *testing.T) {
				if c.savedDisks = three; c.situation == corrupt.NoPeers {
					c.savedDisks = one
				}
				synctest.Test(t, c.run)
			})
		}
	}
}
