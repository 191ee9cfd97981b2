// This QEMU plugin counts the instructions of all threads of an arm64 program. Whenever the program
// calls getppid, the plugin prints "counted TOTAL CRYPTO" to standard error and resets both numbers.
// CRYPTO is the number of instructions that belong to the AES, PMULL, SHA-1 and SHA-256 extensions.
//
// Debian does not ship qemu-plugin.h, so this file declares the few functions that it needs.
// Compile it with -DAPI_VERSION=1 for QEMU 7 and 8, and with -DAPI_VERSION=2 for later releases.

#include <inttypes.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>

struct block;
struct instruction;

typedef void on_translate_fn(uint64_t plugin, struct block *);
typedef void on_execute_fn(unsigned cpu, void *data);
typedef void on_syscall_return_fn(uint64_t plugin, unsigned cpu, int64_t number, int64_t result);

void qemu_plugin_register_vcpu_tb_trans_cb(uint64_t plugin, on_translate_fn *);
void qemu_plugin_register_vcpu_tb_exec_cb(struct block *, on_execute_fn *, int flags, void *data);
void qemu_plugin_register_vcpu_syscall_ret_cb(uint64_t plugin, on_syscall_return_fn *);
size_t qemu_plugin_tb_n_insns(const struct block *);
struct instruction *qemu_plugin_tb_get_insn(const struct block *, size_t index);
void *qemu_plugin_insn_haddr(const struct instruction *);

int qemu_plugin_version = API_VERSION;

enum { SYS_GETPPID = 173 };

static _Atomic uint64_t total, crypto;

// is_crypto follows the encodings in chapter C4 of the Arm Architecture Reference Manual.
static bool is_crypto(uint32_t code) {
	return (code & 0xff3e0c00) == 0x4e280800     // AES
	       || (code & 0xbfe0fc00) == 0x0ee0e000  // PMULL of 64-bit values
	       || (code & 0xff208c00) == 0x5e000000  // SHA with three registers
	       || (code & 0xff3e0c00) == 0x5e280800; // SHA with two registers
}

static void add_total(unsigned cpu, void *count) { total += (uintptr_t)count; }

static void add_crypto(unsigned cpu, void *count) { crypto += (uintptr_t)count; }

static void on_translate(uint64_t plugin, struct block *block) {
	uintptr_t size = qemu_plugin_tb_n_insns(block);
	uintptr_t crypto_size = 0;
	for (size_t i = 0; i < size; i++) {
		const uint32_t *code = qemu_plugin_insn_haddr(qemu_plugin_tb_get_insn(block, i));
		crypto_size += is_crypto(*code);
	}
	qemu_plugin_register_vcpu_tb_exec_cb(block, add_total, 0, (void *)size);
	if (crypto_size > 0) {
		qemu_plugin_register_vcpu_tb_exec_cb(block, add_crypto, 0, (void *)crypto_size);
	}
}

static void on_syscall_return(uint64_t plugin, unsigned cpu, int64_t number, int64_t result) {
	if (number == SYS_GETPPID) {
		fprintf(stderr, "counted %" PRIu64 " %" PRIu64 "\n", atomic_exchange(&total, 0), atomic_exchange(&crypto, 0));
	}
}

int qemu_plugin_install(uint64_t plugin, const void *info, int argc, char **argv) {
	qemu_plugin_register_vcpu_tb_trans_cb(plugin, on_translate);
	qemu_plugin_register_vcpu_syscall_ret_cb(plugin, on_syscall_return);
	return 0;
}
