package kmod

import (
	"errors"
	"io/fs"
	"slices"
	"testing"
	"testing/fstest"
)

const broadcomDir = "kernel/drivers/net/wireless/broadcom/brcm80211/"

func fakeModulesDir() fstest.MapFS {
	return fstest.MapFS{"modules.dep": {Data: []byte(broadcomDir + "brcmutil/brcmutil.ko:\n" +
		broadcomDir + "brcmfmac/brcmfmac.ko: " + broadcomDir + "brcmutil/brcmutil.ko\n" +
		broadcomDir + "brcmfmac/cyw/brcmfmac-cyw.ko: " + broadcomDir + "brcmfmac/brcmfmac.ko " + broadcomDir + "brcmutil/brcmutil.ko\n" +
		"kernel/odd.txt: nothing\nno colon\n")}}
}

// Dependencies come before the module, the most indirect one first. The kernel treats - and _ in a
// name alike.
func TestResolveLoadOrder(t *testing.T) {
	for _, name := range []string{"brcmfmac-cyw", "brcmfmac_cyw"} {
		got, err := resolveLoadOrder(fakeModulesDir(), name)
		want := []string{broadcomDir + "brcmutil/brcmutil.ko", broadcomDir + "brcmfmac/brcmfmac.ko", broadcomDir + "brcmfmac/cyw/brcmfmac-cyw.ko"}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	for _, name := range []string{"", "odd", "net-pf-10", "brcm"} {
		if got, err := resolveLoadOrder(fakeModulesDir(), name); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%q: %q, %v", name, got, err)
		}
	}
	if _, err := resolveLoadOrder(fstest.MapFS{}, "brcmfmac"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("without a list: %v", err)
	}
}

func TestRunAsModprobe_HandlesOnlyKernelArguments(t *testing.T) {
	for _, args := range [][]string{nil, {"run"}, {"-q", "brcmfmac"}, {"-q", "-r", "brcmfmac"}} {
		if handled, err := RunAsModprobe(args); handled || err != nil {
			t.Errorf("%q: %t, %v", args, handled, err)
		}
	}
	if handled, err := RunAsModprobe([]string{"-q", "--", "no-such-module-at-all"}); !handled || err == nil {
		t.Errorf("%t, %v", handled, err)
	}
}

func FuzzChain(f *testing.F) {
	f.Add("a.ko: b.ko\nb.ko:\n", "a")
	f.Fuzz(func(t *testing.T, list, name string) {
		files, err := resolveLoadOrder(fstest.MapFS{"modules.dep": {Data: []byte(list)}}, name)
		if err == nil && len(files) == 0 {
			t.Error("found, and nothing to load")
		}
	})
}
