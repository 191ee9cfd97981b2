package boot

import (
	"context"
	"net/netip"
	"path/filepath"
	"runtime"

	"redhen/appliance/feature/services/hosting"
	"redhen/appliance/feature/services/objects"
	"redhen/appliance/feature/services/program"
	serviceregistry "redhen/appliance/feature/services/service"
	"redhen/appliance/health/facts"
	"redhen/board"
	"redhen/board/container"
	"redhen/images/disk/datapart/mkext4"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
)

// newProgramHost creates the component that runs the programs of hosted services on this box.
func (a *Appliance) newProgramHost() *hosting.Host {
	return hosting.New(hosting.Config{
		Box: a.boxIdentity.ID, DataDir: a.dataPath, Machine: a.hostingMachine(), Network: a.p2pHost, Logger: a.log,
		Registry: a.Services(), CircleChanged: a.raftNode.CircleChanged, CircleBarrier: a.raftNode.ReadBarrier,
		Keeper: func() ident.AccountID { return a.ownRosterEntry().KeeperID },
		Store:  func(id ident.ShardID) objects.Store { return serviceregistry.Objects(a.raftNode.Space(id)) },
		Attach: a.serviceHost.Attach, LastLockout: func() uint64 { return a.circle.Roster().LastLockoutRev() },
		Addresses: func(s serviceregistry.Service) (origin, issuer string, err error) {
			_, _, err = a.gateway.DomainManager.Settings()
			return a.serviceOrigin(s.Site), a.oidcIssuer(), err
		},
		ProgramNetwork: container.NetworkConfig{IsCircleName: a.gateway.ServesName, HouseAddrs: a.ownAddrs},
		ServeHTTPS:     a.gateway.ServeVisitors,
	})
}

// newProgramManager creates the component through which users install and operate hosted services.
func (a *Appliance) newProgramManager() *program.Manager {
	return program.New(program.Config{
		Services: a.Services(), Host: a.programHost, ViewCircleState: a.raftNode.ViewCircleState, TempDir: a.dataPath, Logger: a.log,
		Space: a.raftNode.Space, HasRoom: a.hasRoom, Issuer: a.oidcIssuer,
		Origin:   func(s serviceregistry.Service) string { return a.serviceOrigin(s.Site) },
		LogEvent: func(ctx context.Context, e circlestate.Event) error { return a.statusMonitor.LogEvent(ctx, e) },
	})
}

// hasRoom reports whether the box's disk can take that many more bytes.
func (a *Appliance) hasRoom(bytes int64) bool {
	free, err := a.freeSpace()
	return err != nil || free-bytes > facts.DiskReserveBytes
}

func (a *Appliance) hostingMachine() hosting.Machine {
	if a.cfg.HostingMachine != nil {
		return *a.cfg.HostingMachine
	}
	return hosting.Machine{
		Architecture: runtime.GOARCH, MemoryBytes: int64(board.Read(a.cfg.MachineFS).TotalMemory), ReserveMemory: a.cfg.ReserveMemory,
		Runtime: hosting.NewRuntime(container.Config{
			ProgramDir: a.cfg.ContainerRuntimeDir, StateDir: filepath.Join(a.dataPath, statedir.ServicesDir),
			Format: mkext4.CreateForSmallFiles, KeepFreeBytes: 2 * facts.DiskReserveBytes,
		}),
	}
}

// ownAddrs returns the addresses of this box, including those under which other boxes see its house.
func (a *Appliance) ownAddrs() (addrs []netip.Addr) {
	for _, addr := range a.p2pHost.Addrs() {
		addrs = append(addrs, addr.Addr())
	}
	return addrs
}

// ProgramHost returns the component that runs the programs of hosted services on this box.
func (a *Appliance) ProgramHost() *hosting.Host { return a.programHost }
