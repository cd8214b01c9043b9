package rabbitmqstore

import (
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/anarchon-go/anarchon/core/store"
)

// No log is created if url names Amazon MQ, but an existing log opens. The test connects only to its
// own broker, and passes that session to a link with another host name.
func TestAmazonMQ(t *testing.T) {
	t.Parallel()
	url := brokerURL(t)
	existing := open(t, fresh(t, url)).link
	declare := func(host, name string) error {
		l := &link{set: existing.set, name: name, retention: existing.retention}
		l.set.nodes = []target{{host: host}}
		_, err := l.declare(existing.session)
		return err
	}

	for host, isAmazon := range map[string]bool{
		"b-1.mq.eu-west-1.amazonaws.com":           true,
		"b-1.mq.cn-north-1.amazonaws.com.cn":       true,
		"b-1.mq.eu-west-1.on.aws":                  true,
		"B-1.MQ.EU-WEST-1.ON.AWS.":                 true,
		"ec2-1.eu-west-1.compute.amazonaws.com":    false,
		"mq-1.elb.eu-west-1.amazonaws.com":         false,
		"b-1.mq.eu-west-1.on.aws.company.internal": false,
	} {
		if err := declare(host, existing.name); err != nil {
			t.Errorf("%s: opening an existing log: %v", host, err)
		}

		name := LogName(fresh(t, url)["namespace"].(string))
		err := declare(host, name)
		if !isAmazon {
			if err != nil {
				t.Errorf("%s: creating a log: %v", host, err)
			}
			continue
		}

		wantError(t, err, store.ErrInvalid, []string{"Amazon MQ", "data loss", "another broker"})
		_, err = driver(t, url).QueueDeclarePassive(name, true, false, false, false, nil)
		if replyOf(err).Code != amqp.NotFound {
			t.Errorf("%s: checking for the log = %v, want NOT_FOUND", host, err)
		}
	}
}
