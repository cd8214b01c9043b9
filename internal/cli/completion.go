package cli

import "github.com/spf13/cobra"

// addCompletion adds cobra's command completion to root. Cobra binds that command to the output
// that root has now, but [Run] sets the output later.
func addCompletion(root *cobra.Command) {
	root.SetOut(currentOutput{root: root})
	root.InitDefaultCompletionCmd()
	root.SetOut(nil)
}

// currentOutput writes to the output that root has at the time of the write.
type currentOutput struct{ root *cobra.Command }

func (o currentOutput) Write(p []byte) (int, error) { return o.root.OutOrStdout().Write(p) }
