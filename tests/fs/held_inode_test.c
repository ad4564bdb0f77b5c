/* SPDX-License-Identifier: Apache-2.0 */
/* Finding the open file of a caller, among those of many processes. */
#include "kernel_fixture.h"
#include "tests/test.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>

enum { HOLDERS = 50, FIRST_PID = INT32_MAX - HOLDERS };

static int probes;

/* Each process has one thread. */
int tgkill(pid_t tgid, pid_t tid, int signal)
{
    assert_int_equal(signal, 0);
    probes++;
    errno = ESRCH;
    return tgid == tid ? 0 : -1;
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(a_look_up_does_not_probe_each_holder)
{
    struct kernel kernel;
    fuse_ino_t nodes[HOLDERS], again;
    struct fuse_file_info infos[HOLDERS];
    fixture_topic(*state, "orders", 1);
    kernel_mount(&kernel, *state, "");
    assert_int_equal(kernel_append(&kernel, "orders/0", "one\n"), 0);
    for (int i = 0; i < HOLDERS; i++) {
        kernel.caller.pid = FIRST_PID + i;
        assert_int_equal(kernel_path(&kernel, "orders/0", &nodes[i]), 0);
        assert_int_equal(kernel_open(&kernel, nodes[i], O_RDONLY, &infos[i]), 0);
    }
    probes = 0;
    assert_int_equal(kernel_path(&kernel, "orders/0", &again), 0);
    assert_in_range(probes, 1, 5);
    kernel_forget(&kernel, again);
    for (int i = 0; i < HOLDERS; i++) {
        kernel_release(&kernel, nodes[i], &infos[i]);
        kernel_forget(&kernel, nodes[i]);
    }
    kernel_umount(&kernel);
}
