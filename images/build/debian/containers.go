package debian

import (
	"context"
	"path"

	"redhen/board/container"
)

// containerFiles returns the programs that run hosted services, and their libraries.
func containerFiles(arch string) []packageFile {
	all := []packageFile{{pkg: "libc6", path: "usr/lib/%s/" + dynamicLinkerName(arch), destPath: dynamicLinkerPath(arch)}}
	for _, program := range []string{"crun", "catatonit"} {
		all = append(all, packageFile{pkg: program, path: "usr/bin/" + program, destPath: path.Join(container.ImageProgramDir, program)})
	}
	for _, library := range [][2]string{
		{"libseccomp2", "libseccomp.so.2"}, {"libyajl2", "libyajl.so.2"}, {"libsystemd0", "libsystemd.so.0"},
		{"libcap2", "libcap.so.2"}, {"libc6", "libc.so.6"}, {"libc6", "libm.so.6"},
	} {
		all = append(all, packageFile{pkg: library[0], path: "usr/lib/%s/" + library[1]})
	}
	return all
}

// AddContainerRuntime adds crun and catatonit to an image's root tree, in [container.ImageProgramDir].
func (s *PackageStore) AddContainerRuntime(ctx context.Context, arch, tree string) error {
	return s.addFiles(ctx, arch, containerFiles(arch), tree)
}

// ContainerModules returns the patterns, for [Kernel.Modules], of the modules that a container
// needs. They are loaded when the first container starts.
func ContainerModules() []string {
	return []string{
		"drivers/block/loop", "drivers/net/veth", "fs/overlayfs", "net/netfilter/nf_tables", "net/netfilter/nft_chain_nat",
		"net/netfilter/nft_ct", "net/netfilter/nft_limit", "net/netfilter/nft_masq", "net/netfilter/nft_reject_inet",
	}
}
