package appliance

import "redhen/appliance/feature/bucket"

// Buckets returns the S3 buckets of the circle.
func (a *Appliance) Buckets() bucket.Buckets { return bucket.New(a.raftNode) }
