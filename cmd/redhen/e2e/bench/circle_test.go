//go:build bench

package bench

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
	"redhen/cmd/redhen/boxproc"
)

const password = "mia likes good eggs"

// box is redhen in a house.
type box struct {
	*boxproc.Box
	house
}

// circle has a box in each house of a street.
type circle struct {
	street
	boxes []*box
}

// newCircle has a box with each of these state directories, and returns when all is settled.
func newCircle(t *testing.T, dirs ...string) circle {
	c := circle{street: newStreet(t, len(dirs))}
	for i, h := range c.houses {
		b := &box{house: h, Box: &boxproc.Box{Config: boxproc.Config{
			Program: *program, Dir: filepath.Join(dirs[i], "state"), Log: filepath.Join(t.TempDir(), "log"),
			HTTP: h.home + ":8080", P2P: 4717, Namespace: h.name,
		}}}
		tellIfFailed(t, b.Log)
		b.boot(t)
		t.Cleanup(func() { b.Kill() })
		c.boxes = append(c.boxes, b)
		c.admit(t, b)
	}
	c.settle(t)
	return c
}

func threeHouses(t *testing.T) circle { return newCircle(t, t.TempDir(), t.TempDir(), t.TempDir()) }

func (b *box) boot(t *testing.T) {
	started, err := boxproc.Start(t.Context(), b.Config)
	must(t, err)
	b.Box = started
}

func (b *box) process() process { return process(b.PID()) }

func (c circle) admit(t *testing.T, b *box) {
	keeper := api.Keeper{Login: "keeper-" + b.name, Password: password}
	if b == c.boxes[0] {
		must(t, b.Found(t.Context(), api.Found{Circle: "Hens", House: b.name, Box: "box-" + b.name, Keeper: keeper}))
		return
	}
	ticket, err := c.boxes[0].InviteBox(t.Context(), api.BoxInvite{Waived: true})
	must(t, err)
	must(t, b.Join(t.Context(), api.Join{Ticket: ticket.Text, House: b.name, Box: "box-" + b.name, Keeper: keeper}, func(api.Step) {}))
}

// settle returns when every box says that all is in all houses, and these reach each other directly.
func (c circle) settle(t *testing.T) {
	t.Helper()
	for _, b := range c.boxes {
		soon(t, func() error {
			r, err := b.Status(t.Context())
			if err != nil || c.settled(r) {
				return err
			}
			time.Sleep(200 * time.Millisecond) // a report asks all houses
			return errors.New(boxproc.Tell(r))
		})
	}
}

func (c circle) settled(r status.Report) bool {
	for _, sp := range r.Spaces {
		if len(sp.Houses) != len(c.boxes) {
			return false
		}
	}
	for _, h := range r.Houses {
		if h.Reached.How == status.Through {
			return false
		}
	}
	return r.Settled() || len(c.boxes) == 1
}

// person makes an account at a box, and returns when its space is in all houses, which know its app's password.
func (c circle) person(t *testing.T, at *box, login string) person {
	_, err := at.AddAccount(t.Context(), api.NewAccount{Login: login, FullName: login, Password: password})
	must(t, err)
	device, err := at.AddDevice(t.Context(), login, "laptop")
	must(t, err)
	p := person{login, device.Password}
	c.settle(t)
	for _, b := range c.boxes {
		soon(t, func() error { return p.at(b).has("") })
	}
	return p
}

// leaders reads from the log who leads each shard, as far as this box knows.
func (c circle) leaders(t *testing.T, b *box) map[string]*box {
	boxes := map[string]*box{}
	for _, other := range c.boxes {
		said, err := other.Client.Box(t.Context())
		must(t, err)
		boxes[said.ID.Short()] = other
	}
	log, err := os.ReadFile(b.Log)
	must(t, err)
	leaders := map[string]*box{}
	for _, m := range regexp.MustCompile(`msg=leader .*shard=(\w+) .*box=(\w+)`).FindAllStringSubmatch(string(log), -1) {
		leaders[m[1]] = boxes[m[2]]
	}
	return leaders
}

// writer makes a person, who writes at a box until that leads their space.
func (c circle) writer(t *testing.T, at *box, login string) person {
	before := c.leaders(t, at)
	p := c.person(t, at, login)
	soon(t, func() error {
		must(t, p.at(at).putKept("note", noise(100)))
		for shard, leader := range c.leaders(t, at) {
			if _, old := before[shard]; !old && leader == at {
				return nil
			}
		}
		return fmt.Errorf("%s does not lead the space of %s", at.name, login)
	})
	return p
}

// other is the box n houses down the street.
func (c circle) other(b *box, n int) *box {
	for i := range c.boxes {
		if c.boxes[i] == b {
			return c.boxes[(i+n)%len(c.boxes)]
		}
	}
	panic("no box of this circle")
}
