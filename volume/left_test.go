package volume

import (
	"context"
	"testing"

	"github.com/gravenio/graven/volume/objects"
)

// leaving is a mixed store whose other copy leaves the set while it is asked. Then there is another one.
type leaving struct {
	*mixed
	left bool
}

func (l *leaving) Each(string) []objects.Store {
	if l.left {
		return []objects.Store{l.first, l.Store}
	}
	l.left = true
	return []objects.Store{l.first, &gone{l.Store}}
}

type gone struct{ objects.Store }

func (*gone) Get(context.Context, string, int64, []byte) error { return objects.ErrLeft }

func (*gone) Tail(context.Context, string, int64) ([]byte, error) { return nil, objects.ErrLeft }

// A block that is damaged in one copy is read from another, also when the copies change meanwhile.
func TestCopyLeavesDuringRead(t *testing.T) {
	t.Parallel()
	d := newDisk(t)
	s := &copiesStore{Store: d.store}
	d.edit = func(o *Options) { o.Store = s }
	v := d.open()
	d.write(v, 1, 0, 4*block)
	if err := v.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	l := &leaving{mixed: &mixed{s, &spoiled{d.store}}}
	d.edit = func(o *Options) { o.Store = l }
	v = d.open() // reads a directory
	defer kill(v)
	l.left = false
	d.want(v, 0, fill(1, block))
}
