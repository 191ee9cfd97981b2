package fire

import "fmt"

// Narrator tells a person what a scenario does.
type Narrator interface {
	// Tell prints a line of the story.
	Tell(line string)
	// ShowProgress names the phase that has just begun.
	ShowProgress(phase string)
}

// tell adds a line to the story, if the scenario has a narrator.
func (c Config) tell(format string, args ...any) {
	if c.Narrator != nil {
		c.Narrator.Tell(fmt.Sprintf(format, args...))
	}
}
