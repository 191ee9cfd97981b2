package s3

import (
	"cmp"
	"encoding/xml"
	"errors"
	"net/http"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/buckets/s3/s3error"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
)

// maxConcurrentDeletes limits the conditional deletes that one request has in flight.
const maxConcurrentDeletes = 32

// deletion names an object to delete. The other fields are optional conditions.
type deletion struct {
	Key                          string
	VersionID                    string `xml:"VersionId"`
	ETag, Size, LastModifiedTime string
}

// parse validates the deletion and returns its conditions.
func (d deletion) parse() (precondition, error) {
	p := precondition{ifMatch: d.ETag}
	if d.Key == "" {
		return p, s3error.InvalidArgument.Withf("The key is empty.")
	}
	if d.Size != "" {
		size, err := strconv.ParseInt(d.Size, 10, 64)
		if err != nil {
			return p, s3error.InvalidArgument.Withf("The size to match is not a number.")
		}
		p.size = &size
	}
	if d.LastModifiedTime != "" {
		t, err := http.ParseTime(d.LastModifiedTime)
		if err != nil {
			t, err = time.Parse(time.RFC3339, d.LastModifiedTime)
		}
		if err != nil {
			return p, s3error.InvalidArgument.Withf("The time to match is not a date.")
		}
		p.modTime = &t
	}
	return p, cmp.Or(checkKey(d.Key), checkVersionID(d.VersionID))
}

func (q *request) deleteObject() error {
	headers := q.precondition()
	p, err := deletion{Key: q.key, ETag: headers.ifMatch, Size: q.header.Get("X-Amz-If-Match-Size"), LastModifiedTime: q.header.Get("X-Amz-If-Match-Last-Modified-Time")}.parse()
	if err != nil {
		return err
	}
	p.ifNoneMatch = headers.ifNoneMatch
	if err := q.deleteIf(objectName(q.key), p); err != nil {
		return err
	}
	q.w.WriteHeader(http.StatusNoContent)
	return nil
}

// deleteIf deletes an object if p holds. Deleting a missing object succeeds regardless of p.
func (q *request) deleteIf(name string, p precondition) error {
	conditions, err := q.store.conditionsFor(q.ctx, name, p)
	if err == nil {
		_, err = q.store.write(q.ctx, raftnode.ObjectWrite{Conditions: conditions, Delete: []string{name}})
	}
	if errors.Is(err, errNoSuchKey) {
		return nil
	}
	return err
}

type deleteRequest struct {
	XMLName xml.Name   `xml:"Delete"`
	Objects []deletion `xml:"Object"`
	Quiet   bool
}

type deleteOutcome struct {
	Key       string
	VersionID string `xml:"VersionId,omitempty"`
	*s3error.Error
}

func (q *request) deleteObjects() error {
	requested, err := parseChecksumRequest(q.header)
	if err != nil {
		return err
	}
	var list deleteRequest
	if err := q.readXML(requested, &list); err != nil {
		return err
	}
	if len(list.Objects) == 0 || len(list.Objects) > catalog.MaxObjectDeletes {
		return s3error.MalformedXML.Withf("One request deletes between 1 and %d objects.", catalog.MaxObjectDeletes)
	}
	for i, d := range list.Objects {
		if q.isXMLEscaped {
			d.Key = fromEscapes.Replace(d.Key)
		}
		list.Objects[i].Key = q.store.realKey(q.ctx, d.Key)
	}
	errs, err := q.deleteAll(list.Objects)
	if err != nil {
		return err
	}
	var result struct{ Deleted, Error []deleteOutcome }
	for i, d := range list.Objects {
		if d.Key = toStandIns.Replace(d.Key); errs[i] != nil {
			result.Error = append(result.Error, deleteOutcome{d.Key, d.VersionID, q.translateError(errs[i])})
		} else if !list.Quiet {
			result.Deleted = append(result.Deleted, deleteOutcome{d.Key, d.VersionID, nil})
		}
	}
	return q.sendXML("DeleteResult", result)
}

// deleteAll returns the result of each deletion. The unconditional ones share one write, whose
// failure fails the request. Each conditional one needs its own write, because it may fail alone.
func (q *request) deleteAll(list []deletion) (errs []error, err error) {
	errs = make([]error, len(list))
	var unconditional []string
	var group errgroup.Group
	group.SetLimit(maxConcurrentDeletes)
	defer group.Wait()
	for i, d := range list {
		switch p, err := d.parse(); {
		case err != nil:
			errs[i] = err
		case p == precondition{}:
			unconditional = append(unconditional, objectName(d.Key))
		default:
			group.Go(func() error {
				errs[i] = q.deleteIf(objectName(d.Key), p)
				return nil
			})
		}
	}
	if len(unconditional) > 0 {
		_, err = q.store.write(q.ctx, raftnode.ObjectWrite{Delete: unconditional})
	}
	return errs, err
}
