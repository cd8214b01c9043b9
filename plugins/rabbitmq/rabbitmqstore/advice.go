package rabbitmqstore

import (
	"fmt"

	"github.com/anarchon-go/anarchon/internal/base/textutil"
)

// This file words the remedies that change a log. A command ends its message, so that it can be
// copied, and has no double quotes or backslashes, because package slog would escape them.

// excludeFromPolicy is the remedy for a policy that truncates the log. Clearing the policy would
// also lift the limits of the application's queues.
const excludeFromPolicy = "keep the policy for the other queues, and change its pattern so that it does not match this one"

// recreateAdvice returns the steps that replace a log. After slotTtl, no instance claims a slot of
// the old log again.
func recreateAdvice(vhost, queue string) string {
	return fmt.Sprintf("stop all instances for slotTtl, so that no slot runs twice, "+
		"and meanwhile delete the log and its history:\n\trabbitmqctl delete_queue -p %s %s", textutil.ShellWord(vhost), queue)
}

// addReplicaCommand returns the command that adds a replica of a log on the node where it is run.
// AMQP does not reveal the name of a node. tr removes the quotes that Erlang prints around some names.
func addReplicaCommand(vhost, queue string) string {
	return fmt.Sprintf("rabbitmq-streams add_replica --vhost %s %s $(rabbitmqctl eval 'node().' | tr -cd '[:alnum:]@._-')",
		textutil.ShellWord(vhost), queue)
}
