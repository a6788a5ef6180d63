package manage_test

import (
	"slices"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

func TestSetChangesAllOrNothing(t *testing.T) {
	t.Parallel()
	d := newDisk(t, small(1<<20))
	good := manage.SetOptions{
		Limits: manage.LimitsChange{IOPS: new(int64(500))}, Locality: new(false), BlockSize: 4096,
		Groups: &manage.GroupsChange{Add: []string{"team"}},
	}
	for name, spoil := range map[string]func(*manage.SetOptions){
		"policy": func(o *manage.SetOptions) { o.Protection.Policies = &[]string{"missing"} },
		"copies": func(o *manage.SetOptions) { o.Copies = 9 },
		"store":  func(o *manage.SetOptions) { o.Store = t.TempDir() },
		"owner":  func(o *manage.SetOptions) { o.Owner = &openapi.SetLogOwnerRequest{Owner: "no name"} },
	} {
		o := good
		spoil(&o)
		_, err := d.Set(t.Context(), d.name, o)
		if v := d.record(); err == nil || v.Limits.IOPS != 0 || v.NoLocality || slices.Contains(v.Log.Groups, "team") {
			t.Errorf("a wrong %s gives %v, and leaves %+v and the groups %q", name, err, v.Limits, v.Log.Groups)
		}
	}

	v := get(d.Set(t.Context(), d.name, good))(t).Record
	if v.Limits.IOPS != 500 || !v.NoLocality || v.BlockSizeBytes != 4096 || !slices.Contains(v.Log.Groups, "team") {
		t.Errorf("the volume is %+v, want all of %+v", v, good)
	}
}
