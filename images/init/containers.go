package main

import (
	"log"
	"os"
	"time"

	"redhen/board/container"
)

// containerRuntimeArgs returns the arguments that let redhen host services, if the image has the
// programs for that. Init and redhen are in the same slot, so they roll back together.
func containerRuntimeArgs() []string {
	if _, err := os.Stat(container.ImageProgramDir); err != nil {
		return nil
	}
	return []string{"--container-runtime", container.ImageProgramDir}
}

// cleanUpContainers removes the mounts, cgroups and firewall rules that redhen has left. Their
// loop devices would keep a disk busy, and an encrypted directory unlocked.
func cleanUpContainers() {
	if err := container.CleanUp(); err != nil {
		log.Printf("clean up containers: %v", err)
	}
}

// cleanUpContainersPeriodically never returns. It polls, because gokrazy does not say when redhen
// exits.
func cleanUpContainersPeriodically() {
	for range time.Tick(2 * time.Second) {
		cleanUpContainers()
	}
}
