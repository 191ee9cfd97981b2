//go:build long

package fscrypt_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"redhen/board/disk/fscrypt"
	"redhen/board/disk/fscrypt/fscrypttest"
)

func TestKernel_Conformance(t *testing.T) {
	testDriver(t, fscrypt.Kernel{}, fscrypttest.Mount(t, 16<<20).Dir)
}

func TestKernel_HidesNamesAndContents(t *testing.T) {
	v, kernel := fscrypttest.Mount(t, 16<<20), fscrypt.Kernel{}
	dir := filepath.Join(v.Dir, "visible name")
	wantErr(t, os.Mkdir(dir, 0o700), nil)
	wantErr(t, kernel.Encrypt(dir, fscrypt.Key{1}), nil)
	wantErr(t, os.WriteFile(filepath.Join(dir, "secret name"), []byte("secret text"), 0o600), nil)
	v.Remount()
	if locked, err := kernel.IsLocked(dir); !locked || err != nil {
		t.Errorf("after a restart, IsLocked = %v, %v", locked, err)
	}
	if found := v.Search("visible name", "secret name", "secret text"); !slices.Equal(found, []string{"visible name"}) {
		t.Errorf("the image contains %q", found)
	}
}

func TestKernel_ReportsMissingFeature(t *testing.T) {
	v := fscrypttest.Mount(t, 16<<20, "-O", "^encrypt")
	wantErr(t, fscrypt.CheckSupport(fscrypt.Kernel{}, filepath.Join(v.Dir, "a")), fscrypt.ErrFeatureOff)
	wantErr(t, fscrypt.Kernel{}.Unlock(v.Dir, fscrypt.Key{}), fscrypt.ErrNotEncrypted)
}
