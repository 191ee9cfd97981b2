package demo

import "context"

// extra is the sample content of an optional feature. Only add is required.
type extra struct {
	// add creates the content in a new circle.
	add func(context.Context) error
	// load reads what the other functions need, also in a circle from an earlier run.
	load func(context.Context) error
	// verify reads the content at one box, and returns a few words about what it has read.
	verify func(ctx context.Context, box int) (string, error)
	// print prints the addresses of the content.
	print func()
}

func (d *demoCircle) newExtras() []extra {
	return []extra{
		d.siteExtra(),
		d.calendarExtra(),
	}
}

func (d *demoCircle) loadExtras(ctx context.Context) error {
	for _, e := range d.extras {
		if e.load == nil {
			continue
		}
		if err := e.load(ctx); err != nil {
			return err
		}
	}
	return nil
}

// verifyExtras returns a clause for each kind of content that it has read, such as ", with 2 sites".
func (d *demoCircle) verifyExtras(ctx context.Context, box int) (clauses string, _ error) {
	for _, e := range d.extras {
		if e.verify == nil {
			continue
		}
		summary, err := e.verify(ctx, box)
		if err != nil {
			return "", err
		}
		clauses += ", with " + summary
	}
	return clauses, nil
}

func (d *demoCircle) printExtras() {
	for _, e := range d.extras {
		if e.print != nil {
			e.print()
		}
	}
}
