package main

import (
	"fmt"
	"os"
	"os/user"
	"strconv"

	"redhen/appliance"
	"redhen/appliance/core"
	"redhen/cmd/redhen/install"
)

// configureHosting applies what the systemd drop-in of "redhen install --hosting" sets. Environment
// variables also reach a box whose administrator has replaced its command line.
func configureHosting(cfg *appliance.Config) error {
	cfg.IsInstalled = cfg.StateDir == install.StateDir && os.Getenv("REDHEN_CONTAINER") == ""
	if cfg.ContainerRuntimeDir == "" {
		cfg.ContainerRuntimeDir = os.Getenv("REDHEN_CONTAINER_RUNTIME")
	}
	name := os.Getenv("REDHEN_BACKUP_USER")
	if name == "" {
		return nil
	}
	u, err := user.Lookup(name)
	if err != nil {
		return &usageError{fmt.Errorf("REDHEN_BACKUP_USER: %w", err)}
	}
	cfg.BackupUser = new(core.LinuxUser)
	cfg.BackupUser.UID, _ = strconv.Atoi(u.Uid) // Unix has numeric IDs
	cfg.BackupUser.GID, _ = strconv.Atoi(u.Gid)
	return nil
}
