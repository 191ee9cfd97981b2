package vmtest

import (
	"bytes"
	"context"
	"os/exec"
	"time"
)

// kvmTrialTime is how long [canUseKVM] lets the firmware run.
const kvmTrialTime = 2 * time.Second

// canUseKVM reports whether the host's KVM runs the PC's firmware. Some cloud servers offer a KVM
// that cannot. QEMU then prints an error and pauses the machine forever, instead of exiting or
// taking the next accelerator.
func canUseKVM() bool {
	ctx, cancel := context.WithTimeout(context.Background(), kvmTrialTime)
	defer cancel()
	output, _ := exec.CommandContext(ctx, "qemu-system-x86_64", "-accel", "kvm", "-cpu", "max", "-m", "256", // a successful trial ends with an error, too
		"-display", "none", "-no-user-config", "-nodefaults",
		"-drive", "if=pflash,format=raw,unit=0,readonly=on,file="+amd64FirmwarePath).CombinedOutput()
	return ctx.Err() != nil && !bytes.Contains(output, []byte("KVM internal error")) && !bytes.Contains(output, []byte("KVM: entry failed"))
}
