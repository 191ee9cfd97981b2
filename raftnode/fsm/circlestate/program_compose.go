package circlestate

import "slices"

// ComposeProjectMinFormatLevel is the format level from which a program can have a [ComposeProject],
// literal files and [MaxProgramContainers] containers.
const ComposeProjectMinFormatLevel = 6

// formerMaxProgramContainers is the limit below ComposeProjectMinFormatLevel.
const formerMaxProgramContainers = 4

// ComposeProject records how a program was read from its compose file, so that an update reads the
// file in the same way. The zero value describes a program that has no compose file, or that was last
// read from one below [ComposeProjectMinFormatLevel].
type ComposeProject struct {
	// Name is Docker's name for the project, with which its names for the containers begin.
	Name string `cbor:"1,keyasint,omitempty"`
	// HasDockerRules says that the file is read as Docker Compose reads it. Otherwise the rules of level
	// 5 apply, under which a few values differ.
	HasDockerRules bool `cbor:"2,keyasint,omitempty"`
	// OmitsBoxVariables says that the main container does not get the variables of a runner, and that
	// ${AWS_REGION} and the other names of Amazon's libraries are no placeholders.
	OmitsBoxVariables bool `cbor:"3,keyasint,omitempty"`
	// IsPortListed says that the file or the image named the program's port. Otherwise only the user did.
	IsPortListed bool `cbor:"4,keyasint,omitempty"`
}

// ContainerLimit returns the maximum number of containers in a program at a format level.
func ContainerLimit(level uint64) int {
	if level < ComposeProjectMinFormatLevel {
		return formerMaxProgramContainers
	}
	return MaxProgramContainers
}

// needsComposeProjectLevel reports whether p has anything that requires ComposeProjectMinFormatLevel.
func (p Program) needsComposeProjectLevel() bool {
	if p.Compose != (ComposeProject{}) || len(p.Sides) >= formerMaxProgramContainers {
		return true
	}
	return p.hasLiteralFile() || slices.ContainsFunc(p.Sides, Container.hasLiteralFile)
}

func (o ContainerOptions) hasLiteralFile() bool {
	return slices.ContainsFunc(o.Files, func(f File) bool { return f.IsLiteral })
}

func (s *Space) needsComposeProjectLevel() bool {
	return s != nil && s.Program() != nil && s.Program().needsComposeProjectLevel()
}

func (s MergeBundleSpace) needsComposeProjectLevel() bool { return s.Space.needsComposeProjectLevel() }
