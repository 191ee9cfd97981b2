package debian

import (
	"context"
	"fmt"
	"slices"
)

// GeneratePinsFile returns the content of pins.txt for the package versions that Debian currently
// has.
func GeneratePinsFile(ctx context.Context, s *PackageStore) (string, error) {
	unpinned := *s
	unpinned.IgnorePins = true
	text := fmt.Sprintf("# Packages of Debian %s that go into the images: name, version, architecture, SHA-256.\n# Written by make pins.\n", Suite)
	for _, arch := range []string{"amd64", "arm64"} {
		kernel, err := unpinned.kernelPackageName(ctx, arch)
		if err != nil {
			return "", err
		}
		names := append(packageNames(arch), kernel)
		slices.Sort(names)
		paths, err := unpinned.Fetch(ctx, arch, names...)
		if err != nil {
			return "", err
		}
		for i, path := range paths {
			version, err := ControlField(ctx, path, "Version")
			if err != nil {
				return "", err
			}
			text += Pin{names[i], version, arch, hashFileHex(path)}.String() + "\n"
		}
	}
	return text, nil
}

// packageNames returns the packages of an architecture that must be pinned, except the kernel,
// whose name contains its version. The kernel's metapackage is in no image, but its pin shows when
// Debian has a newer kernel.
func packageNames(arch string) []string {
	names := append(packagesOf(slices.Concat(wifiFiles(arch, true), adapterFirmwareFiles(), containerFiles(arch))), kernelMetapackage(arch))
	if arch == "arm64" {
		names = append(names, RockchipUBootPackage)
	}
	return names
}
