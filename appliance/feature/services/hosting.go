package services

import (
	"context"
	"net/netip"
	"path/filepath"
	"runtime"

	"redhen/appliance/feature/services/hosting"
	"redhen/appliance/feature/services/objects"
	"redhen/appliance/feature/services/program"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/health/facts"
	"redhen/board"
	"redhen/board/container"
	"redhen/images/disk/datapart/mkext4"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
)

// newProgramHost creates the component that runs the programs of hosted services on this box.
func (m *Module) newProgramHost() *hosting.Host {
	return hosting.New(hosting.Config{
		Box:             m.core.BoxID,
		DataDir:         m.core.DataDir,
		Machine:         m.hostingMachine(),
		Network:         m.core.Host,
		Logger:          m.core.Log,
		Registry:        m.Registry,
		CircleChanged:   m.core.Node.CircleChanged,
		CircleBarrier:   m.core.Node.ReadBarrier,
		Keeper:          func() ident.AccountID { return m.core.OwnRosterEntry().KeeperID },
		Store:           func(id ident.ShardID) objects.Store { return service.Objects(m.core.Node.Space(id)) },
		Attach:          func(a hosting.Attachment) hosting.Runner { return m.Host.Attach(a) }, // m.Host is created later
		LastLockout:     func() uint64 { return m.core.Circle.Roster().LastLockoutRev() },
		Addresses:       m.programAddresses,
		IsAbandonedName: m.isAbandonedName,
		ProgramNetwork:  container.NetworkConfig{IsCircleName: m.core.Gateway.ServesName, HouseAddrs: m.ownAddrs},
		ServeHTTPS:      m.core.Gateway.ServeVisitors,
	})
}

// newProgramManager creates the component through which users install and operate hosted services.
func (m *Module) newProgramManager() *program.Manager {
	return program.New(program.Config{
		Services:        m.Registry,
		Host:            m.ProgramHost,
		ViewCircleState: m.core.Node.ViewCircleState,
		TempDir:         m.core.DataDir,
		Logger:          m.core.Log,
		Space:           m.core.Node.Space,
		HasRoom:         m.core.HasRoom,
		Issuer:          m.oidcIssuer,
		Origin:          func(s service.Service) string { return m.serviceOrigin(s.Site) },
		LogEvent:        func(ctx context.Context, e circlestate.Event) error { return m.core.Status.LogEvent(ctx, e) },
	})
}

func (m *Module) hostingMachine() hosting.Machine {
	if m.options.Machine != nil {
		return *m.options.Machine
	}
	return hosting.Machine{
		Architecture:  runtime.GOARCH,
		MemoryBytes:   int64(board.Read(m.core.Config.MachineFS).TotalMemory),
		ReserveMemory: m.core.Config.ReserveMemory,
		Runtime: hosting.NewRuntime(container.Config{
			ProgramDir:    m.core.Config.ContainerRuntimeDir,
			StateDir:      filepath.Join(m.core.DataDir, statedir.ServicesDir),
			Format:        mkext4.CreateForSmallFiles,
			KeepFreeBytes: 2 * facts.DiskReserveBytes,
		}),
	}
}

// ownAddrs returns the addresses of this box, including those under which other boxes see its house.
func (m *Module) ownAddrs() (addrs []netip.Addr) {
	for _, addr := range m.core.Host.Addrs() {
		addrs = append(addrs, addr.Addr())
	}
	return addrs
}

// canTurnOnHosting reports whether "redhen install --hosting" would let this box run programs.
func (m *Module) canTurnOnHosting() bool {
	return m.core.Config.IsInstalled && m.core.Config.ContainerRuntimeDir == ""
}
