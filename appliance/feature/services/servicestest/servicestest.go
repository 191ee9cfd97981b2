// Package servicestest creates the records and objects of a hosted service in a simulated circle.
package servicestest

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/services"
	"redhen/appliance/feature/services/lease"
	"redhen/appliance/feature/services/objects"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/snapshot"
	"redhen/provision/ident"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
)

// HostedRecords is a hosted service whose program never runs, because no box has a container runtime.
type HostedRecords struct {
	T       *testing.T
	Name    string
	Manager ident.AccountID
	ID      ident.ShardID
}

// Install gives the service a program with the given variables.
func (h HostedRecords) Install(at *appliancetest.Box, env ...circlestate.Variable) error {
	return h.Edit(at, func(p *circlestate.Program) {
		*p = circlestate.Program{Image: "sha256:" + strings.Repeat("a", 64), Port: 80, MemoryMiB: 64, DiskMiB: 64, Env: env}
	})
}

// Edit changes the service's program as its manager.
func (h HostedRecords) Edit(at *appliancetest.Box, change func(*circlestate.Program)) error {
	return servicesOf(at).SetProgram(h.T.Context(), h.Manager, h.Name, func(p *circlestate.Program) error { change(p); return nil }, nil)
}

// Environment returns the program's variables, or "" after an error.
func (h HostedRecords) Environment(at *appliancetest.Box) string {
	s, _ := servicesOf(at).ByName(h.Name)
	p, _ := servicesOf(at).ResolveProgram(s, map[string]string{"REDHEN_URL": "https://wiki.example"})
	var env []string
	for _, v := range p.Env {
		env = append(env, v.Name+"="+v.Value)
	}
	return strings.Join(env, " ")
}

// HasValidClientSecret reports whether the circle accepts the client secret that the program gets.
func (h HostedRecords) HasValidClientSecret(at *appliancetest.Box) bool {
	s, _ := servicesOf(at).ByName(h.Name)
	s.Program.Args = []string{"${REDHEN_CLIENT_SECRET}"}
	s.Program.Env = nil // their secrets may be lost
	p, err := servicesOf(at).ResolveProgram(s, nil)
	return err == nil && s.MatchesClientSecret(p.Args[0])
}

// Store returns the service's objects, as seen from a box.
func (h HostedRecords) Store(at *appliancetest.Box) objects.Store {
	return service.Objects(at.RaftNode().Space(h.ID))
}

// Run takes the lease at a box, and returns the store of that run.
func (h HostedRecords) Run(w *appliancetest.Env, at *appliancetest.Box) objects.Store {
	agent, id := &lease.Agent{Bucket: at.RaftNode().Space(h.ID), Box: at.ID(), RunnerID: at.Name, Owner: objects.Author}, fmt.Sprintf("%016x", time.Now().UnixNano())
	w.WaitUntil("the lease is held at "+at.Name, 2*time.Minute, func() bool {
		time.Sleep(lease.PollInterval)
		reply, _ := agent.Handle(h.T.Context(), lease.Request{Op: lease.OpAcquire, RunID: id, Secret: id})
		return reply.IsHeld
	})
	return h.Store(at).Fenced(agent.ETag(id))
}

// Put writes an object to s.
func (h HostedRecords) Put(s objects.Store, name, body string) error {
	return s.Put(h.T.Context(), name, strings.NewReader(body), nil)
}

// Describe lists the objects that have a prefix as NAME=BODY.
func (h HostedRecords) Describe(s objects.Store, prefix string) string {
	var list []string
	for e, err := range s.List(h.T.Context(), prefix, "") {
		testkit.Must(h.T, err)
		r, err := s.Open(h.T.Context(), e.Name)
		if err != nil {
			return err.Error() // a merge has just replaced the object
		}
		body, err := io.ReadAll(r)
		testkit.Must(h.T, errors.Join(err, r.Close()))
		list = append(list, e.Name+"="+string(body))
	}
	return strings.Join(list, " ")
}

// SaveSnapshot saves a volume with one file.
func (h HostedRecords) SaveSnapshot(s objects.Store, content string) error {
	return h.SaveLabelledSnapshot(s, content, snapshot.Label{})
}

// SaveLabelledSnapshot is like SaveSnapshot, for the program that the label describes.
func (h HostedRecords) SaveLabelledSnapshot(s objects.Store, content string, label snapshot.Label) error {
	dir := filepath.Join(h.T.TempDir(), "volumes")
	replica := snapshot.Open(s, snapshot.Dir{Path: dir, Sync: func() error { return nil }})
	defer replica.Close()
	testkit.Must(h.T, errors.Join(replica.CatchUp(h.T.Context()), replica.MarkDirty(), os.MkdirAll(dir+"/data", 0o755), os.WriteFile(dir+"/data/db", []byte(content), 0o644)))
	_, err := replica.Save(h.T.Context(), s, nil, label)
	return err
}

// WantMerged waits until both boxes have the winner's data, the loser's data set aside, the images
// of both, and the given environment.
func (h HostedRecords) WantMerged(w *appliancetest.Env, winner, loser *appliancetest.Box, env string) {
	h.T.Helper()
	want := fmt.Sprintf("data/1=common data/2=%s; image/mill= image/oak=; data/1=common data/2=%s; %s", winner.Name, loser.Name, env)
	for _, box := range []*appliancetest.Box{winner, loser} {
		got := ""
		for deadline := time.Now().Add(3 * time.Minute); got != want || !h.HasValidClientSecret(box); time.Sleep(2 * time.Second) {
			if time.Now().After(deadline) {
				h.T.Fatalf("%s has %q, want %q and a valid client secret", box.Name, got, want)
			}
			if aside, _ := service.ListSetAsideData(h.T.Context(), box.RaftNode().Space(h.ID)); len(aside) == 1 {
				got = strings.Join([]string{h.Describe(h.Store(box), "data/"), h.Describe(h.Store(box), objects.ImagePrefix), h.Describe(aside[0].Store, ""), h.Environment(box)}, "; ")
			}
		}
	}
}

// CreateHostedRecords creates a service and installs its program.
func CreateHostedRecords(t *testing.T, at *appliancetest.Box, manager ident.AccountID, name string, env ...circlestate.Variable) HostedRecords {
	s, err := servicesOf(at).Create(t.Context(), manager, name, service.Change{})
	testkit.Must(t, err)
	h := HostedRecords{t, name, manager, s.ID}
	testkit.Must(t, h.Install(at, env...))
	return h
}

// SecretVariable returns an environment variable whose value is stored sealed.
func SecretVariable(name, value string) circlestate.Variable {
	return circlestate.Variable{Name: name, Value: value, IsSecret: true}
}

func servicesOf(b appliancetest.AnyBox) service.Registry {
	return appliancetest.Module[*services.Module](b).Registry
}
