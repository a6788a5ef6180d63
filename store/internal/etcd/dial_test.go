package etcd

import (
	"errors"
	"testing"
)

func TestOldEtcdIsRefused(t *testing.T) {
	t.Parallel()
	for version, good := range map[string]bool{
		"3.4.23": false, "3.4.38": false, "3.5.12": false, "2.3.8": false,
		"3.5.13": true, "3.5.16": true, "3.6.0-rc.0": true, "3.7.3": true, "4.0.0": true, "": true, "Not set": true,
	} {
		if err := checkVersion("http://etcd1:2379", version); (err == nil) != good || err != nil && !errors.As(err, new(*EndpointError)) {
			t.Errorf("etcd %q: %v", version, err)
		}
	}
}
