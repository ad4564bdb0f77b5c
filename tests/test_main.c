/* SPDX-License-Identifier: Apache-2.0 */
/* The main of a unit test that has none. The linker takes it from its archive only then. */
#include "tests/test.h"

int main(void)
{
    return tests_run(NULL, NULL);
}
