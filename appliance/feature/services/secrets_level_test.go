package services_test

import (
	"context"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/sitehost/site"
	"redhen/provision/ident/identtest"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/circlestate/circlestatetest"
)

// memoryVault is a [service.Vault] that neither encrypts nor shares its values.
type memoryVault map[string][]byte

func (v memoryVault) Get(name string) ([]byte, error) {
	if v[name] == nil {
		return nil, fs.ErrNotExist
	}
	return v[name], nil
}

func (v memoryVault) Put(_ context.Context, name string, value []byte) error {
	v[name] = value
	return nil
}

func (v memoryVault) Delete(_ context.Context, name string) error {
	delete(v, name)
	return nil
}

func (v memoryVault) Names(parent string) ([]string, error) {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(v)), func(name string) bool { return !strings.HasPrefix(name, parent+"/") }), nil
}

func (v memoryVault) Stat(name string) (time.Time, int64, error) {
	return time.Now(), int64(len(v[name])), nil
}

func (memoryVault) WaitUntilSecretShared(context.Context) {}
func (memoryVault) CircleChanged() <-chan struct{}        { return nil }

// A box of level 5 counts replaced secrets against the vault's limit, and deletes them at any change.
func TestSecretHistory_NeedsFormatLevel6(t *testing.T) {
	node, vault := circlestatetest.New(identtest.Key(1)), memoryVault{}
	anna := circlestate.Account{ID: "00000000000000a1", LoginName: "anna", KeeperKey: identtest.Key(101).Public()}
	node.Add(t, circlestatetest.Member{Key: node.Key, BoxName: "mill", HouseName: "Mill Lane", Keeper: anna})
	registry := service.NewRegistry(site.New(site.Config{CircleState: node}), node.Key.BoxID(), vault)
	setLevel := func(level uint64) {
		node.MustApply(t, circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{Settings: circlestate.BoxSettings{SupportedLevel: level}}})
	}
	setKey := func(value string) service.Service {
		testkit.Must(t, registry.SetProgram(t.Context(), anna.ID, "notes", func(p *circlestate.Program) error {
			*p = circlestate.Program{Image: "sha256:" + strings.Repeat("a", 64), Port: 80, MemoryMiB: 64, DiskMiB: 64}
			p.Env = []circlestate.Variable{{Name: "KEY", Value: value, IsSecret: true}}
			return nil
		}, nil))
		return testkit.Value(registry.ByName("notes"))
	}
	setLevel(5)
	testkit.Value(registry.Create(t.Context(), anna.ID, "notes", service.Change{}))
	first := setKey("first")
	firstEntry := maps.Clone(vault)
	second := setKey("second")
	if len(vault) != 1 {
		t.Errorf("at level 5, the vault has %d entries", len(vault))
	}

	maps.Copy(vault, firstEntry) // as if its deletion had failed
	earlier := testkit.Value(registry.EarlierSecrets(second, *first.Program))
	if len(earlier.Values()) != 0 || !slices.Equal(earlier.Lost, []string{"KEY"}) {
		t.Errorf("at level 5, going back would use %+v", earlier)
	}

	setLevel(6)
	if earlier = testkit.Value(registry.EarlierSecrets(setKey("third"), *second.Program)); earlier.Values()["KEY"] != "second" {
		t.Errorf("at level 6, going back would use %+v", earlier)
	}
}
