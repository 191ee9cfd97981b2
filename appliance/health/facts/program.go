package facts

// Program describes the lasting problems of one hosted program.
type Program struct {
	Name string // of its service
	// IsNearlyFull says that its space for data is nearly or completely used up.
	IsNearlyFull bool
	// FailingContainers names the containers that keep failing, or that have failed and stay stopped.
	FailingContainers    []string
	HasSeveralContainers bool
	// LacksStandby says that no other house could take over, although a keeper could change that.
	LacksStandby bool
	// IsBoundToOneHouse says that all boxes of the other houses have declined the program or cannot run it.
	IsBoundToOneHouse bool
}
